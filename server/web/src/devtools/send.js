// Sends requests one after the other, and keeps each tab's answers.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { remember } from "./history.js";
import { forBrowser } from "./routes.js";

/**
 * Returns `{answers, isBusy, send, cancel}`. `answers` maps the id of a tab to its last requests, each `{text, http}` with a `response`,
 * a `failure` or neither yet. A request that gets no answer stops those after it; an error status does not.
 */
export function useSender(cluster, loadRoutes, onSent) {
  const [answers, setAnswers] = useState({});
  const running = useRef(new Map());
  useLayoutEffect(() => () => running.current.forEach((controller) => void controller.abort()), []);

  const send = async (tab, requests) => {
    if (running.current.has(tab)) return;
    const controller = new AbortController();
    running.current.set(tab, controller);
    const shown = [...requests];
    const show = () => setAnswers((all) => ({ ...all, [tab]: [...shown] }));
    let isStopped = false;
    for (const [i, request] of requests.entries()) {
      show();
      try {
        if (isStopped) throw new Error("Not sent.");
        const { method, target, body, contentType } = forBrowser(request.http, request.http.body && (await loadRoutes()));
        const response = await cluster.request(method, target, body, { signal: controller.signal, timeout: 0, contentType });
        shown[i] = { ...request, response };
      } catch (error) {
        const isCancelled = controller.signal.aborted && !isStopped;
        shown[i] = { ...request, failure: isCancelled ? "No longer waiting. The cluster may still carry the request out." : error.message };
      }
      if (!isStopped) remember(cluster.user, { text: request.text, status: shown[i].response?.status, cluster: cluster.name });
      isStopped ||= !shown[i].response;
    }
    running.current.delete(tab);
    show();
    onSent();
  };
  return { answers, send, isBusy: (tab) => running.current.has(tab), cancel: (tab) => running.current.get(tab)?.abort() };
}
