using System.Globalization;
using Milena.Client.Sql;

namespace Milena.Cli.Sql.Migrations;

/// <summary>Applies, validates and lists the migrations of a project on its server.</summary>
internal sealed class Migrator(MigrationProject project, SqlClient sql, Screen screen)
{
    private readonly MigrationHistory _history = new(sql, project);

    public async Task InitializeAsync()
    {
        await _history.CreateAsync();
        screen.WriteLine($"Created the stream {project.Stream} and the table {project.Table}");
    }

    public async Task DestroyAsync()
    {
        await _history.DropAsync();
        screen.WriteLine($"Dropped the stream {project.Stream} and the table {project.Table}");
    }

    /// <summary>Compares each applied version with its file, from the newest back.</summary>
    /// <exception cref="ShellException">A file is gone, or was changed after it ran.</exception>
    public async Task ValidateAsync()
    {
        var migrations = project.ReadMigrations();
        var version = await _history.GetLatestVersionAsync();
        while (version != MigrationHistory.None)
        {
            var run = await _history.FindAsync(version)
                ?? throw new ShellException($"The server has version {version}, but does not know how it came to it.");
            var file = migrations.FirstOrDefault(
                migration => migration.Version.ToString(CultureInfo.InvariantCulture) == version)
                ?? throw new ShellException(
                    $"The server has version {version}, and {project.Folder} has no file for it.");
            if (run.Checksum != file.Checksum())
            {
                throw new ShellException(
                    $"{file.File} was changed after it ran. Put the change into a version of its own.");
            }

            version = run.Previous;
        }

        screen.WriteLine("All files are as they were when they ran.");
    }

    public async Task ShowAsync()
    {
        var rows = new List<string[]>();
        foreach (var migration in project.ReadMigrations())
        {
            var run = await _history.FindAsync(migration.Version.ToString(CultureInfo.InvariantCulture));
            var error = run?.ErrorReason is null or "N/A" ? "" : run.ErrorReason;
            rows.Add(
                [
                    $"{migration.Version}",
                    migration.Name,
                    run?.State ?? "PENDING",
                    run?.Previous ?? "",
                    FormatTimestamp(run?.StartedOn),
                    FormatTimestamp(run?.CompletedOn),
                    error,
                ]);
        }

        screen.WriteLine($"The server has version {await _history.GetLatestVersionAsync()}.");
        new ResponsePrinter(screen, OutputFormat.Table, new TableSettings())
            .WriteTable(["Version", "Name", "State", "After", "Started", "Completed", "Error"], rows);
    }

    /// <param name="choose">Selects from the versions that are not applied yet.</param>
    /// <param name="variables">Each as <c>NAME=VALUE</c>.</param>
    public async Task ApplyAsync(
        Func<IEnumerable<Migration>, IEnumerable<Migration>> choose, IReadOnlyList<string> variables, bool isDryRun)
    {
        var isFirstRun = !await _history.ExistsAsync();
        if (isFirstRun && !isDryRun)
        {
            await InitializeAsync();
        }

        var previous = MigrationHistory.None;
        if (!isFirstRun)
        {
            await ValidateAsync();
            previous = await _history.GetLatestVersionAsync();
        }

        var latest = previous == MigrationHistory.None ? 0 : int.Parse(previous, CultureInfo.InvariantCulture);
        var migrationsToApply = choose(
            project.ReadMigrations(screen.WriteError).Where(migration => migration.Version > latest)).ToArray();
        if (migrationsToApply.Length == 0)
        {
            screen.WriteLine("There is nothing to do.");
        }

        foreach (var migration in migrationsToApply)
        {
            screen.WriteLine($"Version {migration.Version}: {migration.Name}");
            if (isDryRun)
            {
                screen.WriteLine(UserFiles.ReadText(migration.File));
                continue;
            }

            await ApplyMigrationAsync(migration, previous, variables);
            previous = migration.Version.ToString(CultureInfo.InvariantCulture);
        }
    }

    private static string FormatTimestamp(string? milliseconds)
    {
        if (!long.TryParse(milliseconds, NumberStyles.None, CultureInfo.InvariantCulture, out var time))
        {
            return "";
        }

        return DateTimeOffset.FromUnixTimeMilliseconds(time).ToString("u", CultureInfo.InvariantCulture);
    }

    private async Task ApplyMigrationAsync(Migration migration, string previous, IReadOnlyList<string> variables)
    {
        var started = DateTimeOffset.UtcNow;
        await _history.WriteAsync(migration, "RUNNING", started, previous);
        // Use a new shell for each file, so that its settings and variables do not affect the next.
        using var shell = new SqlShell(project.ServerWithUser(), screen, project.Security);
        foreach (var variable in variables)
        {
            shell.Variables.Define(variable);
        }

        try
        {
            await shell.RunScriptAsync(migration.File, CancellationToken.None);
        }
        catch (Exception e) when (e is SqlClientException or ShellException)
        {
            await _history.WriteAsync(migration, "ERROR", started, previous, e.Message);
            throw;
        }

        await _history.WriteAsync(migration, MigrationHistory.Migrated, started, previous);
    }
}
