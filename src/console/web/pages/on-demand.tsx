import type { FunctionComponent } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Empty, Loading } from '../parts/layout.tsx';

/** Keeps a page that is seldom needed out of the first download. */
export function onDemand<Props extends object>(
  load: () => Promise<FunctionComponent<Props>>,
): FunctionComponent<Props> {
  let View: FunctionComponent<Props> | undefined;
  return (props) => {
    const [isSettled, setSettled] = useState(false);
    useEffect(() => {
      void load()
        .then((loaded) => (View = loaded))
        .catch(() => undefined)
        .then(() => setSettled(true));
    }, []);
    if (View !== undefined) return <View {...props} />;
    return isSettled ? <Empty title="This page could not be loaded. Reload it" /> : <Loading hasColumns={false} />;
  };
}
