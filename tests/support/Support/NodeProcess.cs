using System.Diagnostics;
using System.Text.RegularExpressions;
using Milena.Platform;

namespace Milena.Support;

/// <summary>
/// A real <c>milena</c> process on free ports, with a data directory of its own. Found by MILENA, else in Node's
/// output.
/// </summary>
public sealed class NodeProcess : IDisposable
{
    private static readonly Dictionary<string, string> WithoutHttpVariables = new()
    {
        // Not as arguments, which builds from before these settings would refuse.
        ["MILENA_REGISTRY_LISTEN"] = "none",
        ["MILENA_REST_LISTEN"] = "none",
        ["MILENA_CONNECT_LISTEN"] = "none",
        ["MILENA_SQL_LISTEN"] = "none",
        ["MILENA_CONSOLE_LISTEN"] = "none",
        // The first statement waits for the start of SQL and of the worker, which may take a busy machine more than the
        // default 5 s.
        ["KSQL_KSQL_SERVER_COMMAND_RESPONSE_TIMEOUT_MS"] = "60000",
        ["KSQL_KSQL_CONNECT_REQUEST_TIMEOUT_MS"] = "60000",
        // Disable the disk reserve, so that tests do not depend on free disk space.
        ["MILENA_DISK_RESERVE_BYTES"] = "0",
        // Nodes of tests and campaigns check their invariants; those of benchmarks do not.
        [Invariant.Variable] = Invariant.Enabled ? "1" : "0",
    };

    private readonly bool _ownsData;
    private RunningProgram? _program;
    private bool _isReady;

    /// <param name="port">0 for any that is free.</param>
    public NodeProcess(string? data = null, int port = 0)
    {
        _ownsData = data is null;
        Data = data ?? Directory.CreateTempSubdirectory("milena-node-").FullName;
        Port = port == 0 ? FreePorts.One() : port;
    }

    public string Data { get; }

    public int Port { get; }

    /// <summary>The address that it listens on.</summary>
    public string Host { get; init; } = "127.0.0.1";

    public string Address => $"{Host}:{Port}";

    /// <summary>
    /// A program and its arguments that starts the node in its own place by running it, such as <c>ip netns exec</c>;
    /// empty for none.
    /// </summary>
    public IReadOnlyList<string> Launcher { get; init; } = [];

    /// <summary>The executable for the next start. Set it to run a different build.</summary>
    public string Executable { get; set; } = Program;

    /// <summary>Where it is started; where the tests run by default.</summary>
    public string WorkingDirectory { get; init; } = "";

    /// <summary>How long its start and its end may take; the tests' timeout by default.</summary>
    public TimeSpan Timeout { get; init; } = Wait.Timeout;

    /// <summary>Called for each log line as it is printed.</summary>
    public Action<string>? OnLine { get; init; }

    /// <summary>
    /// Its environment, beside that of the tests. At first it has what <see cref="WithoutHttp"/> sets.
    /// </summary>
    public Dictionary<string, string> Variables { get; } = new(WithoutHttpVariables);

    /// <summary>Its log, which is its standard error, since its last start.</summary>
    public string Output => _program?.Error ?? "";

    /// <summary>Its standard output since its last start.</summary>
    public string Greeting => _program?.Output ?? "";

    /// <summary>
    /// Arguments with which groups begin at once, and the coordinators' topics have few partitions in place of 50.
    /// </summary>
    public static IReadOnlyList<string> SmallCoordinators { get; } =
    [
        "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=4",
        "--set", "transaction.state.log.num.partitions=4", "--set", "share.coordinator.state.topic.num.partitions=4",
    ];

    /// <summary>Waits until it has printed this since its last start, in its log or its greeting.</summary>
    public void AwaitOutput(string text) => _program!.AwaitOutput(text);

    /// <summary>Waits until its log, since its last start, has a match.</summary>
    public void AwaitMatch(string pattern) => _program!.AwaitOutput(() => Regex.IsMatch(Output, pattern), pattern);

    public static string Program => Environment.GetEnvironmentVariable("MILENA") ?? BuiltProgram;

    /// <summary>The program of this working copy.</summary>
    public static string BuiltProgram => Path.GetFullPath(Path.Combine(
        AppContext.BaseDirectory,
        "../../../../../../src/Node/bin",
        Configuration,
        "net11.0",
        OperatingSystem.IsWindows() ? "milena.exe" : "milena"));

    private static string Configuration =>
        AppContext.BaseDirectory.Contains(
            $"{Path.DirectorySeparatorChar}Release{Path.DirectorySeparatorChar}", StringComparison.Ordinal)
            ? "Release"
            : "Debug";

    /// <summary>Starts the program and waits for the line that it prints when clients may come.</summary>
    public NodeProcess Start(params string[] more) => StartCommand(BuildStartCommand(more));

    /// <summary>
    /// As <see cref="Start"/>, with a script or another whole command that starts a node. It finds <c>milena</c> on its
    /// path.
    /// </summary>
    /// <remarks>
    /// The command gets nothing added: it has to name <see cref="Data"/> and <see cref="Address"/> itself.
    /// </remarks>
    public NodeProcess StartCommand(params string[] command)
    {
        var program = Launch(command);
        try
        {
            program.AwaitOutput(() => program.Output.Length > 0, "a greeting");
        }
        catch (InvalidOperationException)
        {
            program.WaitForExit();
            throw new InvalidOperationException($"milena ended before it was ready: {Output}");
        }
        catch (TimeoutException)
        {
            program.Kill();
            throw;
        }

        _isReady = true;
        return this;
    }

    /// <summary>Starts the program, and ends it after some time, whether it takes clients by then or not.</summary>
    /// <param name="signal"><c>TERM</c> or <c>KILL</c>.</param>
    public void StartAndEnd(TimeSpan after, string signal, params string[] more)
    {
        var program = Launch(BuildStartCommand(more));
        if (program.TryWaitForExit(after) is { } exitCode)
        {
            throw new InvalidOperationException(
                $"milena ended by itself while it started, with exit code {exitCode}: {Output}");
        }

        program.Signal(signal);
        program.WaitForExit();
    }

    /// <summary>
    /// Disables the node's default HTTP listeners, whose ports would conflict between tests. Arguments can still enable
    /// them.
    /// </summary>
    public static ProcessStartInfo WithoutHttp(ProcessStartInfo start)
    {
        foreach (var (name, value) in WithoutHttpVariables)
        {
            start.Environment[name] = value;
        }

        return start;
    }

    /// <summary>Runs a command of <c>milena</c> to its end.</summary>
    public static ProgramResult Run(params string[] arguments) => RunAsync(arguments).GetAwaiter().GetResult();

    /// <inheritdoc cref="Run"/>
    public static Task<ProgramResult> RunAsync(params string[] arguments) =>
        ExternalProgram.RunAsync(Program, arguments);

    /// <summary>Runs the program with arguments that must make it give up.</summary>
    /// <returns>The error output lacks the lines about slow services, which only a busy machine causes.</returns>
    public static (int ExitCode, string Error) RunToFailure(params string[] arguments)
    {
        var result = ExternalProgram.Run(WithoutHttp(new ProcessStartInfo(Program, arguments)));
        const string SlowLine = @"(?m)^.*(has waited \d+ s for the service|service \S+ did not stop within) .*\n";
        return (result.ExitCode, Regex.Replace(result.Error, SlowLine, ""));
    }

    /// <summary>Freezes it (SIGSTOP) or lets it go on (SIGCONT).</summary>
    public void Pause(bool paused) => _program!.Signal(paused ? "STOP" : "CONT");

    /// <summary>The system's id of the process that runs, or ran last.</summary>
    public int ProcessId => _program!.Id;

    /// <summary>The current working set, including shared pages.</summary>
    public long MemoryBytes
    {
        get
        {
            using var process = Process.GetProcessById(ProcessId);
            return process.WorkingSet64;
        }
    }

    /// <summary>False while it starts.</summary>
    public bool IsRunning => _isReady && !_program!.HasExited;

    /// <summary>As <c>kill -9</c>.</summary>
    public void Kill() => _program!.Kill();

    /// <summary>As SIGTERM; waits for the end.</summary>
    public int Stop() => _program!.Stop();

    /// <summary>Waits until it ends by itself.</summary>
    public int WaitForExit() => _program!.WaitForExit();

    public void Dispose()
    {
        _isReady = false;
        _program?.Dispose();
        if (_ownsData)
        {
            Directory.Delete(Data, recursive: true);
        }
    }

    private string[] BuildStartCommand(string[] more)
    {
        // --listen would override the listeners setting.
        string[] listen = Array.Exists(more, argument => argument.StartsWith("listeners=", StringComparison.Ordinal))
            ? []
            : ["--listen", Address];
        return
        [
            .. Launcher, Executable, "start", "--data", Data, .. listen, "--cluster-listen",
            $"{Host}:{FreePorts.One()}", .. more,
        ];
    }

    private RunningProgram Launch(string[] command)
    {
        var start = new ProcessStartInfo(command[0], command[1..]) { WorkingDirectory = WorkingDirectory };
        start.Environment["PATH"] = $"{Path.GetDirectoryName(Program)}{Path.PathSeparator}{start.Environment["PATH"]}";
        foreach (var (name, value) in Variables)
        {
            start.Environment[name] = value;
        }

        _isReady = false;
        _program = new RunningProgram(start, OnLine) { Timeout = Timeout };
        return _program;
    }
}
