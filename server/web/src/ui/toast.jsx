// Short confirmations, which screen readers announce.

import { useLayoutEffect, useState } from "preact/hooks";

const SHOWN_MILLIS = 5000;
const SHOWN_MAX = 3;
let show = () => {};

/** Says that something has happened. An error belongs next to its cause, in an `ErrorNote`, where there is such a place. */
export function toast(text, tone = "ok") {
  show({ text, tone });
}

/** Copies to the clipboard, also on a page without TLS, which has no `navigator.clipboard`. */
export async function copy(text, confirmation = "Copied") {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    const fill = (event) => {
      event.preventDefault();
      event.stopPropagation();
      event.clipboardData.setData("text/plain", text);
    };
    addEventListener("copy", fill, true);
    const isCopied = document.execCommand("copy");
    removeEventListener("copy", fill, true);
    if (!isCopied) return toast("The browser does not allow copying", "bad");
  }
  toast(confirmation);
}

export function Toasts() {
  const [toasts, setToasts] = useState([]);
  useLayoutEffect(() => {
    show = (added) => {
      setToasts((shown) => [...shown, added].slice(-SHOWN_MAX));
      setTimeout(() => setToasts((shown) => shown.filter((other) => other !== added)), SHOWN_MILLIS);
    };
  }, []);
  return (
    <div class="toasts" role="status">
      {toasts.map((shown) => (
        <div key={shown} class={`toast ${shown.tone}`}>
          {shown.text}
        </div>
      ))}
    </div>
  );
}
