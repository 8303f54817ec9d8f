using Spectre.Console;

namespace Milena.Cli;

/// <summary>A progress bar on standard error, if that is a screen. It appears with the first report.</summary>
internal sealed class Progress(Terminal terminal, string label) : IDisposable
{
    private Bar? _bar;

    /// <param name="total">The amount of work. It may grow.</param>
    public void Report(long done, long total)
    {
        if (terminal.HasScreen)
        {
            _bar ??= new Bar(terminal.Errors, label);
            _bar.Update(done, total);
        }
    }

    /// <summary>Erases the bar until the next report, so that other output begins on a clean line.</summary>
    public void Hide()
    {
        _bar?.Erase();
        _bar = null;
    }

    public void Dispose() => Hide();

    /// <summary>The library redraws the bar on its own thread, until the task that it was given ends.</summary>
    private sealed class Bar
    {
        private readonly TaskCompletionSource _erased = new();
        private readonly Task _drawing;
        private ProgressTask? _task;

        public Bar(TextWriter screen, string label)
        {
            var console = AnsiConsole.Create(new AnsiConsoleSettings
            {
                Out = new AnsiConsoleOutput(screen),
                // Otherwise the bar would depend on whether standard input and output are redirected.
                Interactive = InteractionSupport.Yes,
            });
            _drawing = console.Progress()
                .AutoClear(true)
                .Columns(
                    new TaskDescriptionColumn(),
                    new ProgressBarColumn(),
                    new PercentageColumn(),
                    new RemainingTimeColumn())
                .StartAsync(context =>
                {
                    _task = context.AddTask(Markup.Escape(label));
                    return _erased.Task;
                });
        }

        public void Update(long done, long total)
        {
            _task?.MaxValue = Math.Max(total, 1);
            _task?.Value = done;
        }

        public void Erase()
        {
            _erased.SetResult();
            _drawing.GetAwaiter().GetResult();
        }
    }
}
