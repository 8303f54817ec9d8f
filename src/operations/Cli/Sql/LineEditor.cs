using PrettyPrompt;
using PrettyPrompt.Completion;
using PrettyPrompt.Consoles;
using PrettyPrompt.Documents;

namespace Milena.Cli.Sql;

/// <summary>Reads what a user types, with history and completion.</summary>
internal sealed class LineEditor : IAsyncDisposable
{
    private const string ExitCommand = "exit";

    private readonly PromptConfiguration _configuration =
        new(new KeyBindings(triggerCompletionList: new KeyPressPatterns(new KeyPressPattern(ConsoleKey.Tab))));
    private readonly Prompt _prompt;

    public LineEditor(Completion completion) =>
        _prompt = new Prompt(TryCreateHistoryFile(), new Callbacks(completion), configuration: _configuration);

    /// <returns>The entered statements or shell command, and a token that Ctrl+C cancels while they run.</returns>
    public async Task<(string Text, CancellationToken Interrupt)> ReadAsync(string prompt)
    {
        _configuration.Prompt = prompt;
        // After Ctrl+C the text is empty.
        var result = await _prompt.ReadLineAsync();
        return (result.Text, result.CancellationToken);
    }

    public ValueTask DisposeAsync() => _prompt.DisposeAsync();

    /// <summary>
    /// Creates the history file so that only its owner can read it, because statements may hold passwords.
    /// </summary>
    private static string? TryCreateHistoryFile()
    {
        var folder = UserFiles.DataFolder;
        var file = Path.Combine(folder, "sql-history");
        try
        {
            Directory.CreateDirectory(folder);
            var options = new FileStreamOptions
            {
                Mode = FileMode.OpenOrCreate,
                Access = FileAccess.ReadWrite,
                Share = FileShare.ReadWrite,
            };
            if (!OperatingSystem.IsWindows())
            {
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            }

            File.Open(file, options).Dispose();
            return file;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Without a writable home directory, the history lasts only for this session.
            return null;
        }
    }

    private sealed class Callbacks(Completion completion) : PromptCallbacks
    {
        protected override IEnumerable<(KeyPressPattern Pattern, KeyPressCallbackAsync Callback)> GetKeyPressCallbacks() =>
        [
            (new KeyPressPattern(ConsoleModifiers.Control, ConsoleKey.D),
                (text, _, _) =>
                    Task.FromResult(text.Length == 0 ? new KeyPressCallbackResult(ExitCommand, output: null) : null)),
        ];

        /// <summary>Enter begins a new line until the statement has its semicolon.</summary>
        protected override Task<KeyPress> TransformKeyPressAsync(
            string text, int caret, KeyPress keyPress, CancellationToken cancellationToken) =>
            Task.FromResult(keyPress switch
            {
                { ConsoleKeyInfo: { Key: ConsoleKey.Enter, Modifiers: 0 } } when !StatementReader.IsComplete(text) =>
                    new KeyPress(ConsoleKey.Enter.ToKeyInfo('\0', shift: true)),
                // Terminals paste line breaks as carriage returns, which the prompt would drop.
                { PastedText: { } pasted } => new KeyPress(keyPress.ConsoleKeyInfo, pasted.ReplaceLineEndings("\n")),
                _ => keyPress,
            });

        /// <summary>
        /// Only Tab opens the list. If it opened by itself, Enter would select an item instead of ending the statement.
        /// </summary>
        protected override Task<bool> ShouldOpenCompletionWindowAsync(
            string text, int caret, KeyPress keyPress, CancellationToken cancellationToken) =>
            Task.FromResult(false);

        protected override Task<TextSpan> GetSpanToReplaceByCompletionAsync(
            string text, int caret, CancellationToken cancellationToken) =>
            Task.FromResult(TextSpan.FromBounds(Completion.FindWordStart(text, caret), caret));

        protected override async Task<IReadOnlyList<CompletionItem>> GetCompletionItemsAsync(
            string text, int caret, TextSpan spanToBeReplaced, CancellationToken cancellationToken) =>
            [.. (await completion.FindAsync(text, caret)).Select(found => new CompletionItem(found))];
    }
}
