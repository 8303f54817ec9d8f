using System.Globalization;
using Milena.Client.Sql;

namespace Milena.Cli.Sql.Migrations;

/// <summary>
/// Applies versioned migrations to a server's streams and tables. Compatible with ksql-migrations projects.
/// </summary>
public sealed class SqlMigrationsCommand : ICommand
{
    private static readonly string[] Flags = ["--all", "-a", "--next", "-n", "--dry-run"];

    private static readonly string[] Subcommands =
        ["new-project", "create", "initialize-metadata", "apply", "info", "validate", "destroy-metadata"];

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
        var options = new Arguments(
            arguments, ["--config-file", "-c", "--version", "-v", "--until", "-u", "--define", "-d"], Flags);
        var flags = arguments.Where(Flags.Contains).ToArray();
        if (options.Words is [var word, ..] && !Subcommands.Contains(word))
        {
            throw new CommandException(
                $"'{Name} {word}' is no command.{Hints.For(word, Subcommands)} Try --help behind the command");
        }

        using var screen = new Screen(terminal, Console.IsOutputRedirected ? null : () => Console.WindowWidth);
        if (options.Words is ["new-project", var folder, var server])
        {
            MigrationProject.Create(folder, server);
            screen.WriteLine($"Created {Path.Combine(folder, MigrationProject.ConfigFile)}");
            return ExitCodes.Success;
        }

        var project = MigrationProject.Open(
            options.Find("-c") ?? options.Find("--config-file") ?? MigrationProject.ConfigFile,
            terminal.Errors.WriteLine);
        if (options.Words is ["create", var description])
        {
            screen.WriteLine(
                $"Created {project.AddMigration(description, ReadVersionOption(options, "-v", "--version"))}");
            return ExitCodes.Success;
        }

        using var http = OpenHttpClient(project);
        using var sql = new SqlClient(http);
        var migrator = new Migrator(project, sql, screen);
        Func<Task> run = options.Words switch
        {
            ["initialize-metadata"] => migrator.InitializeAsync,
            ["apply"] => () => migrator.ApplyAsync(
                CreateMigrationSelector(options, flags),
                [.. options.All("-d").Concat(options.All("--define"))],
                flags.Contains("--dry-run")),
            ["info"] => migrator.ShowAsync,
            ["validate"] => migrator.ValidateAsync,
            ["destroy-metadata"] => migrator.DestroyAsync,
            _ => throw new CommandException("What is to be done? Try --help behind the command"),
        };
        return await SqlCommand.RunAndReportErrorsAsync(
            Connection.ParseServerAddress(project.Server), screen, "milena: ", run, CancellationToken.None);
    }

    private static HttpClient OpenHttpClient(MigrationProject project)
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
    private static Func<IEnumerable<Migration>, IEnumerable<Migration>> CreateMigrationSelector(
        Arguments options, string[] flags)
    {
        var lastVersion = ReadVersionOption(options, "-u", "--until");
        var onlyVersion = ReadVersionOption(options, "-v", "--version");
        var wantsNext = flags.Contains("--next") || flags.Contains("-n");
        var wantsAll = flags.Contains("--all") || flags.Contains("-a");
        bool[] choices = [lastVersion is not null, onlyVersion is not null, wantsNext, wantsAll];
        if (choices.Count(isGiven => isGiven) > 1)
        {
            throw new CommandException("Only one of --all, --next, --until and --version can be chosen");
        }

        if (lastVersion is not null)
        {
            return pending => pending.TakeWhile(migration => migration.Version <= lastVersion);
        }

        if (onlyVersion is not null)
        {
            return pending => pending.Where(migration => migration.Version == onlyVersion);
        }

        return pending => wantsNext ? pending.Take(1) : pending;
    }

    private static int? ReadVersionOption(Arguments options, params string[] names)
    {
        var text = names.Select(options.Find).OfType<string>().FirstOrDefault();
        if (text is null)
        {
            return null;
        }

        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var version))
        {
            throw new CommandException($"'{text}' is no version");
        }

        return version;
    }
}
