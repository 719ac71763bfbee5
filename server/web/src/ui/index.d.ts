// The types of the shared components, for the files that are type-checked.

import type { ButtonHTMLAttributes, ComponentChildren, VNode } from "preact";
import type uPlot from "uplot";

export type Tone = "ok" | "warn" | "bad" | "info" | "muted";
type Component<Props> = (props: Props & { children?: ComponentChildren }) => VNode;
type DialogProps = { title: string; kind?: "wide" | "side"; onClose: () => void };

export const Badge: Component<{ tone?: Tone }>;
export const Button: Component<
  ButtonHTMLAttributes<HTMLButtonElement> & {
    kind?: "primary" | "danger" | "quiet";
    small?: boolean;
    icon?: string;
    label?: string;
    busy?: boolean;
  }
>;
export const Dialog: Component<DialogProps>;
export const Empty: Component<{ title: string }>;
export const ErrorNote: Component<{ error: unknown }>;
export const Field: Component<{ label: string; hint?: string }>;
export const FormDialog: Component<
  DialogProps & {
    submit: string;
    dismiss?: string;
    danger?: boolean;
    disabled?: boolean;
    staysOpen?: boolean;
    onSubmit: (values: Record<string, string>) => unknown;
  }
>;
export const Icon: Component<{ name: string }>;
export const Meter: Component<{ percent: number; tone?: Tone }>;
export const Note: Component<{ tone?: Tone; role?: string }>;
export const Panel: Component<{ title: string; actions?: ComponentChildren }>;
export const Plot: Component<{
  label: string;
  height: number;
  data: (number | null)[][];
  options: (library: typeof uPlot) => Partial<uPlot.Options>;
  deps?: unknown[];
}>;
export const Scroll: Component<{ label: string }>;
export const Tabs: Component<{ label: string; current: string; tabs: { id: string; title: string; href: string }[] }>;
export function copy(text: string, confirmation?: string): Promise<void>;
export function cssColor(token: string): () => string;
export function toast(text: string, tone?: Tone): void;
