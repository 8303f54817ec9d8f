using System.CommandLine;
using Milena.Cli.Services;

namespace Milena.Cli;

/// <summary>
/// A command that calls a cluster or one of its HTTP services. Adds the <see cref="SharedOptions"/> automatically.
/// </summary>
internal sealed class ClusterCommand : Command
{
    private readonly Func<Session, Task<int>> _work;

    /// <param name="summary">A line for the list of commands.</param>
    /// <param name="work">Returns the program's exit code.</param>
    /// <param name="notes">The help text after the summary: examples and warnings.</param>
    /// <param name="service">The HTTP service that the command calls; null for the brokers.</param>
    public ClusterCommand(
        string name, string summary, Func<Session, Task<int>> work, string? notes = null, Service? service = null)
        : base(name, summary)
    {
        _work = work;
        Notes = notes;
        Shared = new SharedOptions(service);
        foreach (var option in Shared.All)
        {
            Add(option);
        }
    }

    /// <summary>Creates a command whose handler returns no exit code: it either succeeds or throws.</summary>
    public ClusterCommand(
        string name, string summary, Func<Session, Task> work, string? notes = null, Service? service = null)
        : this(name, summary, WithSuccessExitCode(work), notes, service)
    {
    }

    public string? Notes { get; }

    public SharedOptions Shared { get; }

    public Task<int> RunAsync(Session session) => _work(session);

    private static Func<Session, Task<int>> WithSuccessExitCode(Func<Session, Task> work) => async session =>
    {
        await work(session).ConfigureAwait(false);
        return ExitCodes.Success;
    };
}

/// <summary>The options of every command that works on a cluster.</summary>
internal sealed class SharedOptions
{
    public const string ServerVariable = "MILENA_SERVER";
    public const string DefaultServer = "localhost:9092";

    public Option<string?> Server { get; } = new("--server", "--bootstrap-server", "--bootstrap")
    {
        HelpName = "HOST:PORT,...",
        Description = $"brokers of the cluster  (default: the variable {ServerVariable}, then {DefaultServer})",
    };

    public Option<string?> Config { get; } = new("--config", "--command-config")
    {
        HelpName = "FILE",
        Description = "settings of a Kafka client, in a .properties file",
    };

    public Option<string?> Output { get; } = new("--output")
    {
        HelpName = "table|json",
        Description = "how results are written; json: an object a line  (default: table)",
    };

    /// <param name="service">The HTTP service that the command calls; null for the brokers.</param>
    public SharedOptions(Service? service)
    {
        Service = service;
        if (service is not null)
        {
            Config.Description = "settings in a .properties file: credentials, such as basic.auth.user.info=NAME:PASSWORD, and certificates, "
                + "such as ssl.truststore.location=ca.pem";
        }

        Url = new Option<string?>(service?.Option ?? "--url")
        {
            HelpName = "URL",
            Description = $"where the {service?.Name} is  (default: by --config, then {service?.Address})"
        };
        Output.OneOf("table", "json");
    }

    public Service? Service { get; }

    /// <summary>The option for the URL of <see cref="Service"/>.</summary>
    public Option<string?> Url { get; }

    public IReadOnlyList<Option> All => Service is null ? [Server, Config, Output] : [Url, Config, Output];
}
