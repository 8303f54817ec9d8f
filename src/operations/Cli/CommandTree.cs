using System.CommandLine;
using Milena.Cli.Access;
using Milena.Cli.Backup;
using Milena.Cli.Bench;
using Milena.Cli.Clusters;
using Milena.Cli.Completion;
using Milena.Cli.Configs;
using Milena.Cli.Diagnostics;
using Milena.Cli.Groups;
using Milena.Cli.Logins;
using Milena.Cli.Losses;
using Milena.Cli.Mirrors;
using Milena.Cli.Partitions;
using Milena.Cli.Records;
using Milena.Cli.Resources;
using Milena.Cli.Services;
using Milena.Cli.Topics;
using Milena.Cli.Transactions;
using Milena.Client;
using Milena.Model;

namespace Milena.Cli;

/// <summary>
/// Dispatches the command line. It contains the built-in cluster commands and the commands that the host program adds,
/// but does not run the command that starts a node.
/// </summary>
/// <param name="commands">
/// If one name is a prefix of another, such as <c>sql</c> and <c>sql test</c>, the longer name must come first.
/// </param>
/// <param name="start">The default command, which starts a node. Used here for help and completion.</param>
public sealed class CommandTree(IReadOnlyList<ICommand> commands, ICommand? start = null)
{
    public const string Program = "milena";

    /// <summary>The hidden command that the shell scripts of <see cref="CompletionCommand"/> call.</summary>
    internal const string CompleteCommandName = "complete";

    /// <summary>A group's commands are created on demand, because most runs need only one group.</summary>
    private static readonly CommandGroup[] Groups =
    [
        new("status", "tell whether the cluster responds, and whether its brokers and partitions are healthy", WholeClusterCommands.CreateStatus),
        new("topic", "list, describe, create, alter, empty and delete topics", TopicCommands.Create),
        new("produce", "write records to a topic", ProduceCommand.Create),
        new("consume", "read the records of a topic, without a group", ConsumeCommand.Create),
        new("key", "read the records of one key, and append if it has the expected version", KeyCommands.Create),
        new("log", "show what is in the files of a partition", LogCommand.Create),
        new("group", "see the lag of consumer groups, and reset their offsets", GroupCommands.Create),
        new("transaction", "see what producers write together, and end what hangs", TransactionCommands.Create),
        new("loss", "list the records that partitions have lost, and acknowledge that", LossCommands.Create),
        new("config", "see and change the settings of topics, brokers and groups", ConfigCommands.Create),
        new("cluster", "add, remove and replace nodes, and see their state", WholeClusterCommands.Create),
        new("login", LoginCommands.LoginSummary, LoginCommands.CreateLogin),
        new("logout", LoginCommands.LogoutSummary, LoginCommands.CreateLogout),
        new("user", "add users that authenticate with a password, and change and delete them", UserCommands.Create),
        new("delegation-token", "create, renew and end the tokens of jobs", DelegationTokenCommands.Create),
        new("acl", "see and change what users may do", AclCommands.Create),
        new("role", "give users and groups ready sets of permissions, and take them back", RoleCommands.Create),
        new("quota", "see and change how much users and clients may take", QuotaCommands.Create),
        new("partition", "move partitions between brokers and directories, and elect leaders", PartitionCommands.Create),
        new("schema", "see, compare and delete the schemas of a registry", SchemaCommands.Create),
        new("connect", "see and change connectors that run", ConnectCommands.Create),
        new("doctor", "tell what endangers a cluster and its machine, and what to do", DoctorCommand.Create),
        new("debug", "collect what it takes to look into a problem, in one file", DebugCommands.Create),
        new("plan", "show what it takes to give a cluster the resources of a file", ResourceCommands.CreatePlan),
        new("apply", "give a cluster the topics, ACLs, schemas and other resources of a file", ResourceCommands.CreateApply),
        new("export", "write the resources of a cluster as such a file", ResourceCommands.CreateExport),
        new("backup", "copy topics, groups, ACLs and quotas into a folder", BackupCommands.CreateBackup),
        new("restore", "write a backup into a cluster", BackupCommands.CreateRestore),
        new("mirror", "follow another cluster, cut over to this one, and fail back", MirrorCommands.Create),
        new("bench", "measure how fast the cluster takes and gives records", BenchCommands.Create),
    ];

    /// <summary>The list of all commands, for the program's help.</summary>
    public string List =>
        FormatCommandList(
            Groups.Where(group => !HasAddedCommands(group))
                .Select(group => (group.Name, group.Summary))
                .Concat(Groups.Where(HasAddedCommands).SelectMany(ListSubcommands))
                .Concat(StandaloneCommands.Select(ToHelpRow)));

    /// <summary>Each command with what its <c>--help</c> prints.</summary>
    internal IEnumerable<(string Name, string Help)> HelpTexts
    {
        get
        {
            List<(string Name, string Help)> helps = [];
            if (start is not null)
            {
                helps.Add((start.Name, start.Help));
            }

            var clusterHelps = Groups.Select(group => group.Create())
                .SelectMany(group => group.Subcommands.Prepend(group))
                .OfType<ClusterCommand>()
                .Where(command => !command.Hidden)
                .Select(command => (Name: HelpText.NameOf(command), Help: HelpText.Of(command)));
            var standaloneHelps = StandaloneCommands.Select(command => (command.Name, Help: FormatHelp(command)));
            helps.AddRange(clusterHelps.Concat(standaloneHelps).OrderBy(help => help.Name, StringComparer.Ordinal));
            return helps;
        }
    }

    private ICommand[] StandaloneCommands => field ??= [.. commands, new CompletionCommand(), new ManualCommand(this)];

    /// <param name="arguments">As the user typed them, the command first.</param>
    /// <returns>The program's exit code.</returns>
    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        try
        {
            return await FindAndRunAsync(arguments, terminal).ConfigureAwait(false);
        }
        catch (CommandException e)
        {
            return ReportFailure(terminal, e.Message, e.ExitCode);
        }
        catch (ClientException e)
        {
            var isUnreachable =
                e.Code is ErrorCode.NetworkException or ErrorCode.RequestTimedOut or ErrorCode.SaslAuthenticationFailed;
            var exitCode = isUnreachable ? ExitCodes.Unreachable : ExitCodes.Failure;
            return ReportFailure(terminal, ErrorText.Of(e), exitCode);
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException)
        {
            // Whatever handles the user's signal also reports it, so a cancellation that arrives here is a timeout.
            return ReportFailure(terminal, ErrorText.OfTimeout(e), ExitCodes.Unreachable);
        }
    }

    /// <summary>Creates the command group with the given name; returns null if there is none.</summary>
    internal static Command? CreateGroup(string word) => Array.Find(Groups, group => group.Name == word)?.Create();

    private static string FormatHelp(ICommand command) => $"usage: {Program} {command.Name} {command.Help}";

    private static int ReportFailure(Terminal terminal, string message, int exitCode)
    {
        foreach (var line in message.Split(
            '\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            terminal.Errors.WriteLine($"{Program}: {SafeText.Line(line)}");
        }

        return exitCode;
    }

    private static int PrintAndSucceed(Terminal terminal, string text)
    {
        terminal.Output.WriteLine(text);
        return ExitCodes.Success;
    }

    private static (string Name, string Summary) ToHelpRow(ICommand command) => (command.Name, command.Summary);

    private static IEnumerable<(string Name, string Summary)> ListSubcommands(CommandGroup group) =>
        group.Create().Subcommands.Where(command => !command.Hidden)
            .Select(command => ($"{group.Name} {command.Name}", command.Description ?? ""));

    private static string FormatCommandList(IEnumerable<(string Name, string Summary)> commands)
    {
        var all = commands.ToList();
        var width = all.Max(command => command.Name.Length);
        return $"""
            commands, each with a --help of its own:

            {string.Join(Environment.NewLine, all.Select(command => $"  {Program} {command.Name.PadRight(width)}  {command.Summary}"))}
            """;
    }

    private async Task<int> FindAndRunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var first = arguments[0];
        if (first == CompleteCommandName)
        {
            return PrintAndSucceed(terminal, ListCompletions(arguments.ElementAtOrDefault(1) ?? ""));
        }

        var wantsHelp = arguments.TakeWhile(argument => argument != "--").Any(argument => argument is "--help" or "-h");
        foreach (var standalone in StandaloneCommands)
        {
            var nameWords = standalone.Name.Split(' ');
            if (!nameWords.SequenceEqual(arguments.Take(nameWords.Length)))
            {
                continue;
            }

            if (wantsHelp)
            {
                return PrintAndSucceed(terminal, FormatHelp(standalone));
            }

            return await standalone.RunAsync([.. arguments.Skip(nameWords.Length)], terminal).ConfigureAwait(false);
        }

        var group = Array.Find(Groups, group => group.Name == first);
        var addedSubcommands = StandaloneCommands.Where(command => command.Name.Split(' ')[0] == first).ToList();
        if (group is null && addedSubcommands.Count == 0)
        {
            throw new CommandException($"Unknown command '{first}'.{SuggestCommand(arguments)} Try: {Program} --help");
        }

        var root = group?.Create();
        if (root?.Parse(arguments, Arguments.Parsing).CommandResult.Command is ClusterCommand command)
        {
            if (wantsHelp)
            {
                return PrintAndSucceed(terminal, HelpText.Of(command));
            }

            var parsed = root.Parse(Arguments.CheckAttachedValues(arguments, command.Options), Arguments.Parsing);
            return await RunClusterCommandAsync(command, parsed, terminal).ConfigureAwait(false);
        }

        if (wantsHelp)
        {
            var subcommands = group is null ? [] : ListSubcommands(group);
            var list = FormatCommandList(subcommands.Concat(addedSubcommands.Select(ToHelpRow)));
            return PrintAndSucceed(
                terminal, $"usage: {Program} {first} COMMAND{Environment.NewLine}{Environment.NewLine}{list}");
        }

        if (arguments.Count == 1)
        {
            throw new CommandException($"A command is missing behind '{first}'. Try: {Program} {first} --help");
        }

        throw new CommandException(
            $"'{first} {arguments[1]}' is no command.{SuggestCommand(arguments)} Try: {Program} {first} --help");
    }

    private static async Task<int> RunClusterCommandAsync(ClusterCommand command, ParseResult parsed, Terminal terminal)
    {
        if (HelpText.FirstErrorIn(parsed) is { } mistake)
        {
            throw new CommandException($"{mistake} Try: {Program} {HelpText.NameOf(command)} --help");
        }

        await using var session = new Session(parsed, command.Shared, terminal);
        try
        {
            var work = command.RunAsync(session);
            if (await Task.WhenAny(work, session.Unreachable).ConfigureAwait(false) == work)
            {
                return await work.ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (session.IsStopped)
        {
            throw ErrorText.CreateStoppedError();
        }

        throw new CommandException(await session.Unreachable.ConfigureAwait(false), ExitCodes.Unreachable);
    }

    private string SuggestCommand(IReadOnlyList<string> arguments) =>
        new CommandHints(HelpTexts.Select(command => command.Name).Append("help")).For(arguments);

    private string ListCompletions(string line)
    {
        var firstWords = Groups.Select(group => new Suggestion(group.Name, group.Summary))
            .Concat(StandaloneCommands.Select(other => new Suggestion(other.Name.Split(' ')[0], other.Summary)))
            .ToList();
        if (start is not null)
        {
            firstWords.Add(new Suggestion(start.Name, start.Summary));
        }

        var completer = new Completer(CreateGroup, firstWords, StandaloneCommands, start);
        return string.Join('\n', completer.Complete(line).Select(FormatSuggestion));
    }

    private static string FormatSuggestion(Suggestion suggestion) =>
        suggestion.Meaning.Length > 0 ? $"{suggestion.Text}\t{suggestion.Meaning}" : suggestion.Text;

    /// <summary>Whether the program adds commands to this group.</summary>
    private bool HasAddedCommands(CommandGroup group) =>
        StandaloneCommands.Any(command => command.Name.Split(' ')[0] == group.Name);

    /// <param name="Name">The first word of its commands.</param>
    private sealed record CommandGroup(string Name, string Summary, Func<Command> Create);
}
