# Inputs that have made a parser panic, abort or hang, by target.
grok:
  - '(?<=x{,2147483647})y'
