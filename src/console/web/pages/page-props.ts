import type { Query } from '../../links.ts';
import type { DataOf, PageName } from '../../views/views.ts';

export interface PageProps<Name extends PageName> {
  data: DataOf<Name>;
  query: Query;
}
