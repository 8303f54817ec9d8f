using System.CommandLine;
using System.Net;
using Milena.Cli.Services;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Operations.Diagnostics;

namespace Milena.Cli.Diagnostics;

/// <summary><c>milena doctor</c>: checks a cluster and the local machine for problems, and suggests fixes.</summary>
internal static class DoctorCommand
{
    public static Command Create()
    {
        var data = new Option<string?>("--data")
        {
            HelpName = "DIR",
            Description = "the data directory of a node on this machine, whose disk is looked at too"
        };
        var json = new Option<bool>("--json") { Description = "the same as --output json" };
        var worker = CreateUrlOption(Service.Connect);
        var sql = CreateUrlOption(Service.Sql);
        return new ClusterCommand(
            "doctor", "tell what endangers a cluster and its machine, and what to do", async session =>
            {
                var output = session.Get(json) ? new Output(session.Terminal.Output, isJson: true) : session.Output;
                var inspectsMachine = session.Get(data) is not null || IsOnThisMachine(session.Server);
                var machine = inspectsMachine ? ReadMachineFacts(session.Get(data)) : null;
                var work = CreateWorkReader(session, ParseUrl(session, worker), ParseUrl(session, sql));
                var (facts, connectionFailure) =
                    await ReadClusterFactsAsync(session, machine, work).ConfigureAwait(false);
                List<Finding> findings = [.. Checks.Check(facts)];
                if (connectionFailure is not null)
                {
                    findings.Insert(0, connectionFailure);
                }

                foreach (var finding in findings)
                {
                    output.WriteResult(
                        $"{finding}",
                        ("danger", finding.DangerName),
                        ("problem", finding.Problem),
                        ("remedy", finding.Remedy));
                }

                if (findings.Count == 0 && !output.IsJson)
                {
                    output.WriteResult("Nothing is wrong.");
                }

                if (connectionFailure is not null)
                {
                    return ExitCodes.Unreachable;
                }

                return findings.Any(finding => finding.Danger == Danger.Serious)
                    ? ExitCodes.Failure
                    : ExitCodes.Success;
            }, "The greatest danger comes first. Ends with 1 if something is serious. It changes nothing, "
            + "and looks at the machine if the server is on it, or --data is given.")
        { data, worker, sql, json };
    }

    private static Option<string?> CreateUrlOption(Service service) => new(service.Option)
    {
        HelpName = "URL",
        Description = $"the {service.Name} to check too, if it runs on a node without a broker",
    };

    private static Uri? ParseUrl(Session session, Option<string?> option) =>
        session.Get(option) is { } url ? ServiceConnections.ParseUrl(url, option.Name) : null;

    private static WorkReader CreateWorkReader(Session session, Uri? worker, Uri? sql) =>
        new(() => worker, () => sql, address => ServiceConnections.Open(address, session.Settings));

    private static MachineFacts ReadMachineFacts(string? dataDirectory)
    {
        try
        {
            return MachineReader.Read(dataDirectory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(e.Message);
        }
    }

    /// <summary>
    /// Reads the cluster's facts. If no broker responds, the machine's facts are still returned, because they may show
    /// why.
    /// </summary>
    private static async Task<(Facts Facts, Finding? ConnectionFailure)> ReadClusterFactsAsync(
        Session session, MachineFacts? machine, WorkReader work)
    {
        if (session.Server.Contains("://", StringComparison.Ordinal))
        {
            var remoting =
                new FactsReader(session.Client, session.Settings.Security, work) { AlwaysAsksServices = true };
            return (await remoting.ReadAsync(machine, session.Stopped).ConfigureAwait(false), null);
        }

        // Use a separate client, because the session's client ends the command when no broker responds.
        var unreachable = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var transport = new BootstrapTransport(
            session.Server, session.Settings.Security, unreachable, new WaitIndicator(session.Terminal));
        await using var client = MilenaClient.Connect(transport, session.Server, session.Settings.Client);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(session.Stopped);
        var reader = new FactsReader(client, session.Settings.Security, work)
        {
            Health = new(client.Admin, transport.WhenUnreachable),
            AlwaysAsksServices = true,
        };
        var reading = reader.ReadAsync(machine, stop.Token);
        if (await Task.WhenAny(reading, unreachable.Task).ConfigureAwait(false) == reading)
        {
            return (await reading.ConfigureAwait(false), null);
        }

        await stop.CancelAsync().ConfigureAwait(false);
        await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (new Facts { Machine = machine },
            new Finding(
                Danger.Serious,
                $"The cluster at {session.Server} cannot be looked at.",
                await unreachable.Task.ConfigureAwait(false)));
    }

    private static bool IsOnThisMachine(string server) =>
        server.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).All(IsLoopback);

    private static bool IsLoopback(string address)
    {
        var hostLength = Math.Max(0, address.LastIndexOf(':'));
        var host = address[..hostLength].Trim('[', ']');
        if (host == "localhost")
        {
            return true;
        }

        return IPAddress.TryParse(host, out var ip) && IPAddress.IsLoopback(ip);
    }
}
