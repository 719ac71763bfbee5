// Style sheets are imported for the bundler, and have no types.

declare module "*.css";
