using System.CommandLine;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Milena.Cli.Services;
using Milena.Client.Sql;
using Milena.Model;
using Milena.Platform;
using Milena.Platform.Text;

namespace Milena.Cli.Sql;

/// <summary>SQL on a running server: typed line by line, or from arguments, files and standard input.</summary>
public sealed class SqlCommand : ICommand
{
    private const int HttpUnauthorized = 401;
    private const int KsqlUnauthorized = 40100;

    public string Name => "sql";

    public string Summary => "run SQL on a server, also line by line";

    public string Help => """
        [SERVER] [options]

        Opens a command line for SQL on a server of Milena or ksqlDB. With -e, -f or piped input it runs the statements and ends.

          --server URL                    the server                                  (default: by --config, then http://127.0.0.1:8088)
          -e, --execute "STATEMENT; ..."  run these
          -f, --file FILE                 run those of a file
          --config FILE                   settings of a Kafka client: basic.auth.user.info=NAME:PASSWORD, ssl.truststore.location=ca.pem
          --dialect ksql|postgres         the syntax and meaning of statements        (default: ksql)
          --output table|json|csv         how results are written; json: an object a line  (default: table)
          -d, --define NAME=VALUE         a variable, for ${NAME} in statements; may be repeated

        A user and a password may also stand in the URL.
        Ctrl+C ends a query with EMIT CHANGES. The program ends with 1 if a statement fails, and with 3 if the server cannot be reached.
        To change streams and tables version by version: milena sql migrations --help
        To try statements without a server: milena sql test --help
        """;

    public IReadOnlyList<Option> Options =>
    [
        .. CommandOptions.WithValues("--server", "--config", "--dialect", "--output"),
        CommandOptions.WithValue("--execute", "-e"),
        CommandOptions.WithValue("--file", "-f"),
        CommandOptions.WithValue("--define", "-d"),
    ];

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        ThrowIfMistypedSubcommand(arguments);
        var options = new Arguments(arguments, Options);
        if (FindUnexpectedWord(options.Words) is { } word)
        {
            throw new CommandException($"'{word}' is not expected. Statements stand behind -e, in quotes");
        }

        using var pipe = ReferenceEquals(terminal.Output, Console.Out) ? OpenPipe() : null;
        using var screen = new Screen(
            terminal with { Output = pipe ?? terminal.Output },
            Console.IsOutputRedirected ? null : () => Console.WindowWidth);
        using var shell = OpenShell(options, screen, terminal);
        var scripts = ReadScripts(options);
        using var stop = new CancellationTokenSource();
        if (scripts.Count > 0)
        {
            return await RunScriptsAsync(shell, screen, scripts, stop);
        }

        if (Console.IsInputRedirected || Console.IsOutputRedirected)
        {
            return await RunScriptsAsync(shell, screen, [(OpenInput(stop.Token), null)], stop);
        }

        return await RunInteractiveAsync(shell, screen);
    }

    /// <summary>The only positional argument is the server. Another text with spaces is probably a statement.</summary>
    private static string? FindUnexpectedWord(IReadOnlyList<string> words) => words switch
    {
        [_, var second, ..] => second,
        [var only] when only.Trim().Any(char.IsWhiteSpace) && !IsServerAddress(only) => only,
        _ => null,
    };

    /// <summary>The password in an address may have spaces.</summary>
    private static bool IsServerAddress(string word) =>
        word.StartsWith("http", StringComparison.OrdinalIgnoreCase)
        || Uri.TryCreate($"http://{word}", UriKind.Absolute, out _);

    private static void ThrowIfMistypedSubcommand(IReadOnlyList<string> arguments)
    {
        // A server address is never followed by a second positional argument. Requiring one here ensures that a host
        // name such as 'rest' is not reported as a typo of 'test'.
        if (arguments is not [var word, var next, ..] || next.StartsWith('-'))
        {
            return;
        }

        if (word.All(char.IsAsciiLetter) && Spelling.FindMistyped(word, ["test", "migrations"]) is { } command)
        {
            throw new CommandException($"'sql {word}' is no command. Did you mean 'milena sql {command}'?");
        }
    }

    private static List<(TextReader Text, string? File)> ReadScripts(Arguments options)
    {
        List<(TextReader Text, string? File)> scripts = [];
        foreach (var text in options.All("--execute"))
        {
            scripts.Add((new StringReader(text), null));
        }

        foreach (var file in options.All("--file"))
        {
            scripts.Add((new StringReader(UserFiles.ReadText(file)), file));
        }

        return scripts;
    }

    private static OutputFormat ReadOutputFormat(Arguments options)
    {
        if (options.Find("--output") is not { } output)
        {
            return OutputFormat.Table;
        }

        return ShellCommands.ParseFormat(output)
            ?? throw new CommandException(
                $"--output is table, json or csv, not '{output}'.{Hints.For(output, "table", "json", "csv")}");
    }

    private static SqlDialect ReadDialect(Arguments options)
    {
        if (options.Find("--dialect") is not { } name)
        {
            return SqlDialect.Ksql;
        }

        return ShellCommands.ParseDialect(name)
            ?? throw new CommandException(
                $"--dialect is ksql or postgres, not '{name}'.{Hints.For(name, "ksql", "postgres")}");
    }

    private static SqlShell OpenShell(Arguments options, Screen screen, Terminal terminal)
    {
        try
        {
            var settings = ClientSettings.Read(options.Find("--config"), screen.WriteError);
            var server = options.Find("--server") ?? options.Words.FirstOrDefault();
            server ??= ServiceUrls.FindOrDefault(Service.Sql, settings, terminal);
            var shell = new SqlShell(server, screen, settings)
            {
                Format = ReadOutputFormat(options),
                Dialect = ReadDialect(options),
            };
            foreach (var variable in options.All("--define"))
            {
                shell.Variables.Define(variable);
            }

            return shell;
        }
        catch (ArgumentException e)
        {
            throw new CommandException(e.Message);
        }
    }

    /// <summary>
    /// Opens standard input. A redirected file is decoded as a whole, like a script file. A pipe is read line by line,
    /// so that statements run as they arrive.
    /// </summary>
    private static TextReader OpenInput(CancellationToken stopped)
    {
        var input = UserFiles.OpenInput(stopped);
        if (!input.CanSeek)
        {
            return new TextLines(input);
        }

        using var bytes = new MemoryStream();
        input.CopyTo(bytes);
        try
        {
            return new StringReader(TextFile.WithLineFeeds(TextFile.Decode(bytes.ToArray())));
        }
        catch (EncodingException e)
        {
            throw new CommandException($"The standard input cannot be read: {e.Message}");
        }
    }

    /// <summary>
    /// Opens standard output directly if it is a pipe. Console hides the error when the reader has exited, so a query
    /// would run forever.
    /// </summary>
    /// <returns>Null if the output is not a pipe.</returns>
    private static StreamWriter? OpenPipe()
    {
        if (!Console.IsOutputRedirected || OperatingSystem.IsWindows())
        {
            return null;
        }

        const int StandardOutputDescriptor = 1;
        var handle = new SafeFileHandle(StandardOutputDescriptor, ownsHandle: false);
        var output = new FileStream(handle, FileAccess.Write, bufferSize: 0);
        return output.CanSeek ? null : new StreamWriter(output, new UTF8Encoding(false)) { AutoFlush = true };
    }

    /// <param name="stop">Is cancelled when a signal arrives.</param>
    private static async Task<int> RunScriptsAsync(
        SqlShell shell,
        Screen screen,
        IReadOnlyList<(TextReader Text, string? File)> scripts,
        CancellationTokenSource stop)
    {
        void HandleStopSignal(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }

        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, HandleStopSignal);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, HandleStopSignal);
        foreach (var (script, file) in scripts)
        {
            using (script)
            {
                var exitCode = await RunAndReportErrorsAsync(
                    shell.Server, screen, "milena: ", () => shell.RunAsync(script, file, stop.Token), stop.Token);
                if (exitCode != ExitCodes.Success)
                {
                    return exitCode;
                }
            }

            if (shell.HasEnded || stop.IsCancellationRequested)
            {
                break;
            }
        }

        return shell.HasDroppedRecords ? ExitCodes.Failure : ExitCodes.Success;
    }

    private static async Task<int> RunInteractiveAsync(SqlShell shell, Screen screen)
    {
        await RunAndReportErrorsAsync(
            shell.Server,
            screen,
            prefix: "",
            () => shell.RunAsync(new StringReader("version"), file: null, CancellationToken.None),
            CancellationToken.None);
        screen.WriteLine("Statements end with a semicolon. For more: help");
        var completion = new Completion(() => shell.Client);
        await using var editor = new LineEditor(completion);
        while (!shell.HasEnded)
        {
            var (text, interrupt) = await editor.ReadAsync($"{ShellCommands.GetDialectName(shell.Dialect)}> ");
            if (!string.IsNullOrWhiteSpace(text))
            {
                shell.History.Add(text);
                await RunAndReportErrorsAsync(
                    shell.Server,
                    screen,
                    prefix: "",
                    () => shell.RunAsync(new StringReader(text), file: null, interrupt),
                    interrupt);
                completion.ClearCache();
            }
        }

        return ExitCodes.Success;
    }

    /// <summary>Runs an action, prints its error if any, and returns the exit code.</summary>
    /// <param name="interrupt">Cancelled by the user. Any other cancellation is a timeout.</param>
    internal static async Task<int> RunAndReportErrorsAsync(
        Uri server, Screen screen, string prefix, Func<Task> run, CancellationToken interrupt)
    {
        try
        {
            await run();
            return ExitCodes.Success;
        }
        catch (SqlClientException e) when (e.ErrorCode is HttpUnauthorized or KsqlUnauthorized)
        {
            screen.WriteError(
                $"{prefix}{server} requires authentication, or does not accept the credentials: "
                    + "write basic.auth.user.info=NAME:PASSWORD into the file with the settings (--config). "
                    + "For single sign-on, give 'milena login' this address with --sql.");
            return ExitCodes.Failure;
        }
        catch (Exception e)
            when (e is SqlClientException or ShellException or InvalidDataException or EncodingException)
        {
            screen.WriteError($"{prefix}{e.Message}");
            return ExitCodes.Failure;
        }
        catch (Exception e) when (e is HttpRequestException or IOException || e.InnerException is TimeoutException)
        {
            screen.WriteError($"{prefix}{server} does not respond: {e.Message}");
            return ExitCodes.Unreachable;
        }
        catch (OperationCanceledException e) when (!interrupt.IsCancellationRequested)
        {
            screen.WriteError($"{prefix}{server}: {ErrorText.OfTimeout(e)}");
            return ExitCodes.Unreachable;
        }
        catch (Exception e) when (e is OperationCanceledException or OutputClosedException)
        {
            // This is the normal end of a push query.
            return ExitCodes.Success;
        }
    }
}
