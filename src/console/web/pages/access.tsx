import type { ComponentChildren } from 'preact';
import { counted, listed } from '../../format.ts';
import type { Right } from '../../views/tell-rights.ts';
import type { DataOf } from '../../views/views.ts';
import { Command } from '../parts/command.tsx';
import { Filtered } from '../parts/filtered.tsx';
import { Head, Section } from '../parts/layout.tsx';
import { type Level, Mark, Name } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { useShell } from '../shell/use-frame.ts';
import type { PageProps } from './page-props.ts';

type Data = DataOf<'access'>;

/** Longer tables are virtualized, and their rows cannot wrap. */
const RIGHTS_SHOWN = 100;

const RIGHTS: readonly Column<Right>[] = [
  { title: 'Who', class: 'wide', cell: ({ who }) => (who === undefined ? 'Everybody' : <Name text={who} />) },
  {
    title: 'Permissions',
    cell: ({ isDenied, may, on, target, host }) => (
      <>
        {isDenied ? <strong>{may}</strong> : may} {on} {target !== undefined && <code>{target}</code>}
        {host && (
          <>
            {' '}
            from <code>{host}</code>
          </>
        )}
      </>
    ),
  },
];

const USERS: readonly Column<NonNullable<Data['users']>[number]>[] = [
  { title: 'User', cell: ({ name }) => <Name text={name} /> },
  { title: 'Logs in with', cell: ({ mechanisms }) => mechanisms.join(', ').replace(', SCRAM-SHA', ', ') },
];

const QUOTAS: readonly Column<NonNullable<Data['quotas']>[number]>[] = [
  {
    title: 'Who',
    cell: ({ who }) =>
      who.map(({ kind, name }, i) => (
        <span key={kind}>
          {i > 0 && ', '}
          {name === null ? (
            `any other ${kind}`
          ) : (
            <>
              {kind} <code>{name}</code>
            </>
          )}
        </span>
      )),
  },
  { title: 'At most', cell: ({ limits }) => limits },
];

export function Access({ data }: PageProps<'access'>) {
  const { rights, users, quotas } = data;
  const { user } = useShell();
  return (
    <>
      <Head
        title="Access"
        facts={[
          user && (
            <>
              you are <code>{user}</code>
            </>
          ),
          users && counted(users.length, 'user'),
          rights && counted(rights.length, 'rule'),
          quotas && counted(quotas.length, 'quota'),
        ]}
      />
      <Section title="Status">
        <Today {...data} />
      </Section>
      <div class="cols">
        <Section title="ACLs" aside={rights && 'A deny rule overrides any allow rule'}>
          <Rights rights={rights} />
        </Section>
        <div>
          <Section title="Quotas" aside="Per broker">
            {!quotas && <Hidden right="see the settings of" />}
            {quotas?.length === 0 && (
              <p class="note">
                No client is throttled. <code>kafka-configs.sh</code> sets quotas.
              </p>
            )}
            {!!quotas?.length && <Table columns={QUOTAS} rows={quotas} keyOf={(_, i) => i} />}
          </Section>
          <Section title="Users" aside="With SCRAM credentials">
            {!users && <Hidden right="see" />}
            {!!users?.length && <Table columns={USERS} rows={users} keyOf={({ name }) => name} />}
            {users && (
              <p class="note">
                {users.length === 0 && 'None yet. '}Logins by certificate, token or a broker's own file are not listed.
              </p>
            )}
            {users?.length === 0 && <Command words={['users', 'create', 'NAME']} />}
          </Section>
        </div>
      </div>
    </>
  );
}

function Today({ rights, rules }: Data) {
  if (rights === null)
    return (
      <Verdict level="watch" title="Anyone who can connect may read, write and delete">
        To limit access, require a login{!rules?.isOnLoopback && ', or listen on loopback or a private network'}. To
        block changes from this console, start it with <code>--read-only</code>.
      </Verdict>
    );
  const { superUsers = [], isOpenWithoutAcl } = rules ?? {};
  const exempt = superUsers.length > 0 && (
    <>
      Super users may do everything: <code>{listed(superUsers, 20)}</code>.
    </>
  );
  return isOpenWithoutAcl ? (
    <Verdict level="watch" title="Anything without a rule is open to all">
      The brokers have <code>allow.everyone.if.no.acl.found=true</code>. {exempt}
    </Verdict>
  ) : (
    <Verdict level="fine" title="Brokers check every client's permissions">
      {isOpenWithoutAcl === false && 'Access is denied by default. '}
      {exempt}
    </Verdict>
  );
}

function Verdict({ level, title, children }: { level: Level; title: string; children: ComponentChildren }) {
  return (
    <ol class="todo">
      <li>
        <Mark level={level} />
        <div>
          <h3>{title}</h3>
          <p>{children}</p>
        </div>
      </li>
    </ol>
  );
}

function Rights({ rights }: Pick<Data, 'rights'>) {
  if (rights === undefined) return <Hidden right="see" />;
  if (rights === null)
    return (
      <p class="note">
        Brokers check permissions once their properties set <code>authorizer.class.name</code>.
      </p>
    );
  const named = rights.map((right) => ({ ...right, name: `${right.who ?? 'everybody'} ${right.target ?? ''}` }));
  return (
    <>
      {rights.length > 0 && (
        <Filtered rows={named} noun="rule">
          {(rows) => (
            <>
              <Table columns={RIGHTS} rows={rows.slice(0, RIGHTS_SHOWN)} keyOf={(_, i) => i} />
              {rows.length > RIGHTS_SHOWN && (
                <p class="note">These are the first {RIGHTS_SHOWN}. Filter to find the others.</p>
              )}
            </>
          )}
        </Filtered>
      )}
      <p class="note">{rights.length === 0 && 'There are no rules yet. '}To let a user write to a topic:</p>
      <Command words={['acls', 'add', '--user', 'NAME', '--producer', '--topic', 'TOPIC']} />
    </>
  );
}

function Hidden({ right }: { right: string }) {
  return <p class="note">Shown only to users who may {right} the cluster.</p>;
}
