using System.CommandLine;
using System.Globalization;
using Milena.Client.Sql;

namespace Milena.Cli.Sql.Migrations;

/// <summary>
/// Applies versioned migrations to a server's streams and tables. Compatible with ksql-migrations projects.
/// </summary>
public sealed class SqlMigrationsCommand : ICommand
{
    private static readonly string[] Subcommands =
        ["new-project", "create", "initialize-metadata", "apply", "info", "validate", "destroy-metadata"];

    private static readonly string[] ApplyOptions = ["--all", "--next", "--until", "--define", "--dry-run"];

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

    public IReadOnlyList<Option> Options =>
    [
        CommandOptions.WithValue("--config-file", "-c"),
        CommandOptions.WithValue("--version", "-v"),
        CommandOptions.WithValue("--until", "-u"),
        CommandOptions.WithValue("--define", "-d"),
        CommandOptions.Flag("--all", "-a"),
        CommandOptions.Flag("--next", "-n"),
        CommandOptions.Flag("--dry-run"),
    ];

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        if (options.Words is [var word, ..] && !Subcommands.Contains(word))
        {
            throw new CommandException(
                $"'{Name} {word}' is no command.{Hints.For(word, Subcommands)} Try --help behind the command");
        }

        if (options.Words is [not "apply", ..] && Array.Find(ApplyOptions, options.Has) is { } misplaced)
        {
            throw new CommandException($"The option {misplaced} is only for '{Name} apply'.");
        }

        using var screen = new Screen(terminal, Console.IsOutputRedirected ? null : () => Console.WindowWidth);
        if (options.Words is ["new-project", var folder, var server])
        {
            MigrationProject.Create(folder, server);
            screen.WriteLine($"Created {Path.Combine(folder, MigrationProject.ConfigFile)}");
            return ExitCodes.Success;
        }

        var project = MigrationProject.Open(
            options.Find("--config-file") ?? MigrationProject.ConfigFile, terminal.Errors.WriteLine);
        if (options.Words is ["create", var description])
        {
            screen.WriteLine($"Created {project.AddMigration(description, ReadVersionOption(options, "--version"))}");
            return ExitCodes.Success;
        }

        using var http = OpenHttpClient(project);
        using var sql = new SqlClient(http);
        var migrator = new Migrator(project, sql, screen);
        Func<Task> run = options.Words switch
        {
            ["initialize-metadata"] => migrator.InitializeAsync,
            ["apply"] => () => migrator.ApplyAsync(
                CreateMigrationSelector(options), [.. options.All("--define")], options.Has("--dry-run")),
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
    private static Func<IEnumerable<Migration>, IEnumerable<Migration>> CreateMigrationSelector(Arguments options)
    {
        var lastVersion = ReadVersionOption(options, "--until");
        var onlyVersion = ReadVersionOption(options, "--version");
        var wantsNext = options.Has("--next");
        bool[] choices = [lastVersion is not null, onlyVersion is not null, wantsNext, options.Has("--all")];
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

    private static int? ReadVersionOption(Arguments options, string name)
    {
        var text = options.Find(name);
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
