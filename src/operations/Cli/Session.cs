using System.CommandLine;
using System.Runtime.InteropServices;
using Milena.Cli.Logins;
using Milena.Cli.Services;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Operations.Diagnostics;

namespace Milena.Cli;

/// <summary>
/// The context of one <see cref="ClusterCommand"/> invocation: parsed arguments, cluster connections and output.
/// </summary>
internal sealed class Session : IAsyncDisposable
{
    private readonly ParseResult _parsed;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<PosixSignalRegistration> _signals = [];
    private readonly Lazy<ClientSettings> _settings;
    private readonly Lazy<MilenaClient> _client;
    private readonly Lazy<ServiceClient> _http;
    private readonly SharedOptions _sharedOptions;
    private readonly TaskCompletionSource<string> _unreachable =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private BootstrapTransport? _transport;

    public Session(ParseResult parsed, SharedOptions shared, Terminal terminal)
    {
        _parsed = parsed;
        _sharedOptions = shared;
        Terminal = terminal;
        Output = new Output(terminal.Output, isJson: Get(shared.Output) == "json");
        _settings = new(ReadSettings);
        _client = new(ConnectToBrokers);
        _http = new(CreateServiceClient);
    }

    public Terminal Terminal { get; }

    /// <summary>Where results go.</summary>
    public Output Output { get; }

    /// <summary>The file of <c>--config</c>; null if there is none.</summary>
    public string? ConfigFile => Get(_sharedOptions.Config);

    /// <summary>The settings from the <c>--config</c> file, combined with the saved login for the brokers.</summary>
    public ClientSettings Settings => _settings.Value;

    /// <summary>Connects when it is first used.</summary>
    public MilenaClient Client => _client.Value;

    public AdminClient Admin => Client.Admin;

    /// <summary>
    /// Reads the health of brokers, log directories and topics. All commands get these states from here.
    /// </summary>
    public HealthReader Health => new(Admin, _transport is null ? null : _transport.WhenUnreachable);

    /// <summary>The HTTP client, for commands that call a service instead of the brokers.</summary>
    public ServiceClient Http => _http.Value;

    /// <summary>
    /// Completes with the reason and a remedy when no bootstrap server can be reached, unless another broker has
    /// already responded.
    /// </summary>
    public Task<string> Unreachable => _unreachable.Task;

    /// <summary>The bootstrap servers, from the command line, the settings, the environment or the default.</summary>
    public string Server => Get(_sharedOptions.Server) ?? GetDefaultServer(Settings);

    /// <summary>
    /// Cancelled when the user presses Ctrl+C. Read-only commands need not use it: the signal then just ends the
    /// process.
    /// </summary>
    public CancellationToken Stopped
    {
        get
        {
            if (_signals.Count == 0)
            {
                _signals.Add(PosixSignalRegistration.Create(PosixSignal.SIGINT, HandleStopSignal));
                _signals.Add(PosixSignalRegistration.Create(PosixSignal.SIGTERM, HandleStopSignal));
            }

            return _stop.Token;
        }
    }

    /// <summary>Whether the user has pressed Ctrl+C, or the process was told to end.</summary>
    public bool IsStopped => _stop.IsCancellationRequested;

    public T? Get<T>(Option<T> option) => _parsed.GetValue(option);

    public T Get<T>(Argument<T> argument) => _parsed.GetValue(argument)!;

    /// <summary>Whether the user has given an option.</summary>
    public bool Has(Option option) => _parsed.GetResult(option) is { Implicit: false };

    /// <summary>Asks the user to confirm an irreversible action, unless <c>--yes</c> was given.</summary>
    /// <param name="yes">The command's <see cref="Options.Yes"/>.</param>
    /// <param name="loss">What will be lost, as a sentence.</param>
    /// <exception cref="CommandException">The user does not agree, or there is no user to ask.</exception>
    public void Confirm(Option<bool> yes, string loss)
    {
        if (Get(yes))
        {
            return;
        }

        if (Terminal.ReadLine is not { } readLine)
        {
            throw new CommandException($"{loss} Add --yes to do it without being asked.");
        }

        Terminal.Errors.Write($"{loss} Go on? [y/N] ");
        if (readLine()?.Trim().ToUpperInvariant() is not ("Y" or "YES"))
        {
            throw new CommandException("Nothing was changed.", ExitCodes.Failure);
        }
    }

    /// <summary>Creates a progress bar, which is shown only on an interactive terminal.</summary>
    /// <param name="total">The amount of work, in any unit.</param>
    public Progress Progress(string what) => new(Terminal, what);

    public ValueTask DisposeAsync()
    {
        Output.Flush();
        if (_client.IsValueCreated)
        {
            // Do not wait for the connections to close: commands have already awaited their records, and the program
            // ends now.
            _ = Task.Run(async () => await _client.Value.DisposeAsync().ConfigureAwait(false));
        }

        if (_http.IsValueCreated)
        {
            _http.Value.Dispose();
        }

        _signals.ForEach(signal => signal.Dispose());
        _stop.Dispose();
        return ValueTask.CompletedTask;
    }

    private static string GetDefaultServer(ClientSettings settings)
    {
        if (settings.Servers is { } servers)
        {
            return servers;
        }

        var fromEnvironment = Environment.GetEnvironmentVariable(SharedOptions.ServerVariable);
        return string.IsNullOrEmpty(fromEnvironment) ? SharedOptions.DefaultServer : fromEnvironment;
    }

    private ClientSettings ReadSettings()
    {
        var settings = ClientSettings.Read(ConfigFile, Terminal.Errors.WriteLine);
        if (_sharedOptions.Service is not null)
        {
            return settings;
        }

        var server = Get(_sharedOptions.Server) ?? GetDefaultServer(settings);
        return settings.WithLogin(LoginStore.ForCurrentUser, server);
    }

    private ServiceClient CreateServiceClient()
    {
        var service = _sharedOptions.Service ?? throw new InvalidOperationException("The command asks no service.");
        return new ServiceClient(service, Get(_sharedOptions.Url), Terminal, Settings);
    }

    private void HandleStopSignal(PosixSignalContext signal)
    {
        signal.Cancel = true;
        _stop.Cancel();
    }

    private MilenaClient ConnectToBrokers()
    {
        try
        {
            if (Server.Contains("://", StringComparison.Ordinal))
            {
                return MilenaClient.Connect(Server, Settings.Client);
            }

            // Pass the transport explicitly. Letting the client choose would load Akka, which takes longer than most
            // commands.
            _transport = new BootstrapTransport(Server, Settings.Security, _unreachable, new WaitIndicator(Terminal));
            return MilenaClient.Connect(_transport, Server, Settings.Client);
        }
        catch (FormatException e)
        {
            throw new CommandException(e.Message);
        }
    }
}
