/**
 * The keys of JSON output, read from its types: a run would show only the keys of the states that it reaches.
 * Nested keys are paths, such as `partitions[].leader`.
 */
import { readFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import * as ast from 'typescript/ast';
import { API, type Project, type Type } from 'typescript/sync';
import { ROOT, sourceFiles } from './source-files.ts';

const COMMAND_FOLDERS = ['src/cli'];

/** Arguments by the name of their parameter, for a function that prints what it is given. */
type Bindings = ReadonlyMap<string, ast.Node>;

export class JsonKeys {
  readonly #api = new API({ cwd: ROOT });
  readonly #project: Project = this.#api
    .createSnapshot({ openProjects: [join(ROOT, 'tsconfig.json')] })
    .getProjects()[0]!;

  close(): void {
    this.#api.close();
  }

  /** Everything that the action of a command passes to JSON.stringify. `words` are as typed, without the program. */
  ofCommand(folder: string, words: readonly string[]): string[] {
    const [name = '', parent] = words.toReversed();
    const named = this.#nodesIn(folder).filter((node) => this.#namesOfAction(node).includes(name));
    const hasParent = new RegExp(`command\\('${parent}'\\)|\\b${parent}: Command`);
    const actions = named.length === 1 ? named : named.filter((node) => hasParent.test(node.getSourceFile().text));
    if (actions.length !== 1) throw new Error(`Found ${actions.length} actions for "${words.join(' ')}" in ${folder}`);
    const [callback] = (actions[0] as ast.CallExpression).arguments;
    return this.#printedBy(callback!, new Map(), []).flatMap((node) => this.#keysOfNode(node));
  }

  /** Everything that a file passes to JSON.stringify. */
  ofFile(path: string): string[] {
    return this.#printedBy(this.#nodesIn(path)[0]!, new Map(), []).flatMap((node) => this.#keysOfNode(node));
  }

  /** What brokers respond with: the declared results of commands, and the body of /status. */
  ofResults(folder: string): string[] {
    return this.#nodesIn(folder).flatMap((node) => {
      if (ast.isPropertyAssignment(node) && node.name.getText() === 'result') return this.#keysOfNode(node.initializer);
      if (!ast.isReturnStatement(node) || node.expression === undefined) return [];
      let owner: ast.Node = node;
      while (!ast.isFunctionLikeDeclaration(owner)) owner = owner.parent;
      return owner.type?.getText() === 'HttpStatus' ? this.#keysOfNode(node.expression) : [];
    });
  }

  /** Each service between brokers, with the keys and the fixed strings of its JSON messages. */
  ofPeerServices(): Map<string, string[]> {
    const { checker } = this.#project;
    const files = sourceFiles('src').filter((path) => readFileSync(path, 'utf8').includes('definePeerService'));
    const calls = files
      .flatMap((path) => this.#nodesIn(relative(ROOT, path)))
      .filter((node) => calledName(node) === 'definePeerService');
    return new Map(
      calls.map((call) => {
        const fields = descendants(call).filter(ast.isPropertyAssignment);
        const service = checker.getTypeAtLocation(fields.find(({ name }) => name.getText() === 'name')!.initializer);
        if (!service?.isStringLiteralType()) throw new Error(`The name is not a constant: ${call.getText()}`);
        const keys = fields.flatMap(({ name, initializer }) => {
          const codec = calledName(initializer) === 'json' ? checker.getTypeAtLocation(initializer) : undefined;
          return codec?.isTypeReference()
            ? this.#keysOf(checker.getTypeArguments(codec)[0], name.getText(), [], true)
            : [];
        });
        return [service.value, keys];
      }),
    );
  }

  #nodesIn(folder: string): ast.Node[] {
    return sourceFiles(folder).flatMap((path) => descendants(this.#project.program.getSourceFile(path)!));
  }

  /** The name in the last `command(NAME)` before `.action(…)`; several, if the command is declared in a loop. */
  #namesOfAction(node: ast.Node): unknown[] {
    if (calledName(node) !== 'action') return [];
    const { end } = (node as ast.CallExpression).expression;
    const before = descendants(node.getSourceFile()).filter((each) => declaresCommand(each) && each.end < end);
    const name = (before.sort((some, other) => other.end - some.end)[0] as ast.CallExpression | undefined)
      ?.arguments[0];
    const type = name && this.#project.checker.getTypeAtLocation(name);
    return (type?.isUnionType() ? type.getTypes() : [type]).map((each) => each?.isStringLiteralType() && each.value);
  }

  #printedBy(body: ast.Node, bindings: Bindings, callers: readonly ast.Node[]): ast.Node[] {
    const resolve = (node: ast.Node): ast.Node => bindings.get(node.getText()) ?? node;
    return descendants(body).flatMap((node) => {
      if (!ast.isCallExpression(node)) return [];
      if (node.expression.getText() === 'JSON.stringify') return [resolve(node.arguments[0]!)];
      const callee = this.#functionOf(node.expression);
      if (callee === undefined || callers.includes(callee)) return [];
      const given = node.arguments.map(
        (each, at) => [callee.parameters[at]?.name.getText() ?? '', resolve(each)] as const,
      );
      return this.#printedBy(callee, new Map(given), [...callers, callee]);
    });
  }

  #functionOf(name: ast.Node): ast.FunctionDeclaration | undefined {
    const { checker } = this.#project;
    // The type also leads to a function that is imported lazily.
    const handle = checker.getTypeAtLocation(name)?.getSymbol()?.valueDeclaration;
    if (!COMMAND_FOLDERS.some((folder) => handle?.path.includes(`/${folder}/`))) return undefined;
    const declaration = handle?.resolve();
    return declaration && ast.isFunctionDeclaration(declaration) ? declaration : undefined;
  }

  #keysOfNode(node: ast.Node): string[] {
    return this.#keysOf(this.#project.checker.getTypeAtLocation(node), '', []);
  }

  #keysOf(type: Type | undefined, path: string, outer: readonly Type[], withStrings = false): string[] {
    const { checker } = this.#project;
    if (type === undefined || outer.includes(type)) return [];
    const within = (inner: Type | undefined, at: string): string[] =>
      this.#keysOf(inner, at, [...outer, type], withStrings);
    if (withStrings && type.isStringLiteralType()) return [`${path}=${type.value}`];
    if (type.isUnionType()) return type.getTypes().flatMap((each) => within(each, path));
    if (!type.isObjectType() && !type.isIntersectionType()) return [];
    if (type.isTypeReference() && checker.isArrayLikeType(type)) {
      return checker.getTypeArguments(type).flatMap((each) => within(each, `${path}[]`));
    }
    if (type.isTypeReference() && type.getSymbol()?.name === 'Promise') {
      return within(checker.getTypeArguments(type)[0], path);
    }
    const prefix = path === '' ? '' : `${path}.`;
    // The methods of a Map or a branded number are not keys.
    const own = checker
      .getPropertiesOfType(type)
      .filter(
        ({ name, declarations }) => !name.includes('@') && !basename(declarations[0]?.path ?? '').startsWith('lib.'),
      );
    return [
      ...own.flatMap((key) => [prefix + key.name, ...within(checker.getTypeOfSymbol(key), prefix + key.name)]),
      ...checker.getIndexInfosOfType(type).flatMap(({ valueType }) => within(valueType, `${prefix}*`)),
    ];
  }
}

function descendants(root: ast.Node): ast.Node[] {
  const nodes = [root];
  for (const node of nodes) node.forEachChild((child) => void nodes.push(child));
  return nodes;
}

/** `command(NAME)`, or a helper that takes a name and a description. */
function declaresCommand(node: ast.Node): boolean {
  if (!ast.isCallExpression(node)) return false;
  const isHelper = ast.isIdentifier(node.expression) && node.arguments.filter(ast.isStringLiteral).length === 2;
  return isHelper || calledName(node) === 'command';
}

function calledName(node: ast.Node): string | undefined {
  if (!ast.isCallExpression(node)) return undefined;
  const { expression } = node;
  if (ast.isPropertyAccessExpression(expression)) return expression.name.text;
  return ast.isIdentifier(expression) ? expression.text : undefined;
}
