// Signing in to one cluster, with a password, a token or single sign-on.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../lib/hooks.js";
import { Button, Dialog, ErrorNote, Field, Note, Panel } from "../ui/index.js";
import { SingleSignOn } from "./single-sign-on.jsx";

/** Returns the `Authorization` header for the form's values. A JWT has two dots; anything else is an API token. */
function authorizationOf({ user, password, token }) {
  if (token != null) return `${token.split(".").length === 3 ? "Bearer" : "ApiKey"} ${token.trim()}`;
  return `Basic ${btoa(String.fromCodePoint(...new TextEncoder().encode(`${user}:${password}`)))}`;
}

function SignInForm({ cluster, onDone }) {
  const [usesToken, setUsesToken] = useState(false);
  const form = useRef();
  const action = useAction(async () => {
    await cluster.signIn(authorizationOf(Object.fromEntries(new FormData(form.current))));
    onDone?.();
  });
  const submit = (event) => {
    event.preventDefault();
    action.run();
  };
  useLayoutEffect(() => form.current.querySelector("input").focus(), [usesToken]);
  const isExposed = cluster.urls.some((url) => /^http:\/\/(?!(localhost|127\.0\.0\.1)(:|$))/.test(url));
  return (
    <form ref={form} class="stack" onSubmit={submit}>
      {isExposed && <Note tone="warn">This connection has no TLS: others on the network can read what you send.</Note>}
      {cluster.notice && (
        <Note tone="warn" role="alert">
          {cluster.notice}
        </Note>
      )}
      <SingleSignOn cluster={cluster} onDone={onDone} />
      {usesToken ? (
        <Field label="Token" hint="An API token or a JWT">
          <input name="token" type="password" required autocomplete="off" />
        </Field>
      ) : (
        <>
          <Field label="User">
            <input name="user" required autofocus autocomplete="username" autocapitalize="none" />
          </Field>
          <Field label="Password">
            <input name="password" type="password" required autocomplete="current-password" />
          </Field>
        </>
      )}
      <ErrorNote error={action.error} />
      <Button type="submit" kind="primary" busy={action.busy}>
        Sign in
      </Button>
      <Button kind="quiet" onClick={() => setUsesToken(!usesToken)}>
        {usesToken ? "Use a password" : "Use a token"}
      </Button>
      <small>Your credentials stay in this tab, and go only to {cluster.urls.toSorted().join(", ")}.</small>
    </form>
  );
}

export function SignInPanel({ cluster }) {
  return (
    <Panel title={`Sign in to ${cluster.title}`} class="sign-in">
      <div class="pad">
        <SignInForm cluster={cluster} />
      </div>
    </Panel>
  );
}

export function SignInDialog({ cluster, onClose }) {
  return (
    <Dialog title={`Sign in to ${cluster.title}`} onClose={onClose}>
      <SignInForm cluster={cluster} onDone={onClose} />
    </Dialog>
  );
}
