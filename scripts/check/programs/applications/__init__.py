"""One small application for each framework. They run in the frameworks' virtual environment, and use nothing of the check."""
