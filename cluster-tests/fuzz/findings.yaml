# Inputs that have made a parser panic, abort or hang, by target.
{}
