// The components that all pages share. Their classes are in styles/.

export { Badge, Button, Empty, ErrorNote, Field, Meter, Note, Panel, Scroll, Tabs } from "./basics.jsx";
export { Dialog, FormDialog } from "./dialog.jsx";
export { Icon } from "./icon.jsx";
export { cssColor, Plot } from "./plot.jsx";
export { copy, Toasts, toast } from "./toast.jsx";
