import { type ComponentChildren, createContext } from 'preact';
import { useContext } from 'preact/hooks';

/** True while the form shows other filters than the list was made with. */
export const HasTypedFilters = createContext(false);

/** Wraps the buttons that act on everything that matches. */
export function IfFiltersApplied({ children }: { children: ComponentChildren }) {
  return useContext(HasTypedFilters) ? <span class="sub">Press Find to apply the filters</span> : children;
}
