using System.Globalization;
using Milena.Client.Sql;

namespace Milena.Cli.Sql.Migrations;

/// <summary>Takes a server's streams and tables from version to version, with the projects of ksqlDB's own tool.</summary>
public sealed class SqlMigrationsCommand : ICommand
{
    private static readonly string[] Flags = ["--all", "-a", "--next", "-n", "--dry-run"];

    private static readonly string[] Subcommands = ["new-project", "create", "initialize-metadata", "apply", "info", "validate", "destroy-metadata"];

    public string Name => "sql migrations";

    public string Summary => "change streams and tables version by version";

    public string Help => $"""
        COMMAND [options]

          new-project FOLDER URL        a folder for migrations on this server
          create "DESCRIPTION"          a file for the next version, or for --version N
          initialize-metadata           what the server needs to know its version; apply does it too
          apply                         run the versions that the server does not have
            --all | --next              all of them, which is the default, or one
            --until N | --version N     up to this one, or this one alone
            --define NAME=VALUE         a variable, as in milena sql; may be repeated
            --dry-run                   show what would run
          info                          the versions, and what became of them
          validate                      have files changed that have run?
          destroy-metadata              forget all versions; streams and tables stay

          --config-file FILE            of the project     (default: {MigrationProject.ConfigFile})
        """;

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var read = new Arguments(arguments, ["--config-file", "-c", "--version", "-v", "--until", "-u", "--define", "-d"], Flags);
        var flags = arguments.Where(Flags.Contains).ToArray();
        if (read.Words is [var word, ..] && !Subcommands.Contains(word))
        {
            throw new CommandException($"'{Name} {word}' is no command.{Hints.For(word, Subcommands)} Try --help behind the command");
        }

        using var screen = new Screen(terminal, Console.IsOutputRedirected ? null : () => Console.WindowWidth);
        if (read.Words is ["new-project", var folder, var server])
        {
            MigrationProject.Create(folder, server);
            screen.WriteLine($"Created {Path.Combine(folder, MigrationProject.ConfigFile)}");
            return ExitCodes.Success;
        }

        var project = MigrationProject.Open(read.Find("-c") ?? read.Find("--config-file") ?? MigrationProject.ConfigFile, terminal.Errors.WriteLine);
        if (read.Words is ["create", var description])
        {
            screen.WriteLine($"Created {project.Add(description, VersionOf(read, "-v", "--version"))}");
            return ExitCodes.Success;
        }

        using var http = Connect(project);
        using var sql = new SqlClient(http);
        var work = new Migrator(project, sql, screen);
        Func<Task> run = read.Words switch
        {
            ["initialize-metadata"] => work.InitializeAsync,
            ["apply"] => () => work.ApplyAsync(ChoiceOf(read, flags), [.. read.All("-d").Concat(read.All("--define"))], flags.Contains("--dry-run")),
            ["info"] => work.ShowAsync,
            ["validate"] => work.ValidateAsync,
            ["destroy-metadata"] => work.DestroyAsync,
            _ => throw new CommandException("What is to be done? Try --help behind the command"),
        };
        return await SqlCommand.TryAsync(Connection.AddressOf(project.Server), screen, "milena: ", run);
    }

    private static HttpClient Connect(MigrationProject project)
    {
        try
        {
            return SqlShell.Open(project.ServerWithUser(), project.Security);
        }
        catch (Exception e) when (e is ArgumentException or UriFormatException)
        {
            throw new CommandException($"ksql.server.url: {e.Message}");
        }
    }

    /// <summary>Selects which of the pending versions to run.</summary>
    private static Func<IEnumerable<Migration>, IEnumerable<Migration>> ChoiceOf(Arguments read, string[] flags)
    {
        var until = VersionOf(read, "-u", "--until");
        var only = VersionOf(read, "-v", "--version");
        var next = flags.Contains("--next") || flags.Contains("-n");
        return new[] { until is not null, only is not null, next, flags.Contains("--all") || flags.Contains("-a") }.Count(given => given) > 1
            ? throw new CommandException("Only one of --all, --next, --until and --version can be chosen")
            : pending => until is { } last ? pending.TakeWhile(migration => migration.Version <= last)
                : only is { } version ? pending.Where(migration => migration.Version == version)
                : next ? pending.Take(1)
                : pending;
    }

    private static int? VersionOf(Arguments read, params string[] names) =>
        names.Select(read.Find).OfType<string>().FirstOrDefault() is not { } text ? null
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var version) ? version
        : throw new CommandException($"'{text}' is no version");
}
