export function Brand() {
  return (
    <a class="brand" href="/">
      <svg viewBox="0 0 26 18" aria-hidden="true">
        <path d="M0 12 6 2v10zM9 15 16.5 3v12zM19 12l6-10v10zM0 14h7l-1 2H1zM9 17h8.5l-.5 1h-7.5zM19 14h7l-1 2h-5z" />
      </svg>
      Flotilla
    </a>
  );
}
