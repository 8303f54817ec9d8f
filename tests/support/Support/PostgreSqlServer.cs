using System.Diagnostics;

namespace Milena.Support;

/// <summary>
/// A PostgreSQL server of a test's own, on a free port of 127.0.0.1. The user <c>postgres</c> needs no password.
/// </summary>
public sealed class PostgreSqlServer : IDisposable
{
    private readonly string _data = Directory.CreateTempSubdirectory("milena-postgresql-").FullName;
    private readonly string _programs;
    private readonly IReadOnlyList<string> _settings;

    /// <param name="programs">
    /// The folder with <c>initdb</c> and <c>pg_ctl</c>; null for that of Debian's newest version.
    /// </param>
    public PostgreSqlServer(string? programs = null)
        : this(programs, ["fsync=off", "wal_level=logical", "max_replication_slots=100"])
    {
    }

    /// <inheritdoc cref="PostgreSqlServer(string?)"/>
    /// <param name="settings">NAME=VALUE, without spaces.</param>
    public PostgreSqlServer(string? programs, IReadOnlyList<string> settings)
    {
        _programs = programs ?? Programs!;
        _settings = settings;
        if (Environment.UserName == "root")
        {
            // It refuses to run as root.
            Run("chown", "postgres", _data);
        }

        RunPostgresProgram("initdb", "-D", _data, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C", "-N");
        Start();
    }

    public static bool IsInstalled => Programs is not null;

    public int Port { get; } = FreePorts.One();

    private static string? Programs =>
        Directory.Exists("/usr/lib/postgresql")
            ? Directory.GetDirectories("/usr/lib/postgresql")
                .Select(version => Path.Combine(version, "bin"))
                .Where(Directory.Exists)
                .Max()
            : null;

    /// <summary>Runs a program of a database server to its end.</summary>
    public static void Run(string program, params string[] arguments)
    {
        // A server that goes on would keep pipes open, so the output goes to a file.
        var log = Path.GetTempFileName();
        using var process = Process.Start(
            new ProcessStartInfo(
                "/bin/sh", ["-c", $"cd /tmp && exec \"$@\" > {log} 2>&1", program, program, .. arguments]))!;
        if (!process.WaitForExit(Wait.Timeout) || process.ExitCode != 0)
        {
            throw new InvalidOperationException(
                $"{program} {(process.HasExited ? "has failed" : "does not end")}: {File.ReadAllText(log)}");
        }

        File.Delete(log);
    }

    public void Start() => RunPostgresProgram(
        "pg_ctl", "start", "-D", _data, "-w", "-t", "170", "-l", Path.Combine(_data, "log"), "-o",
        $"-p {Port} -k {_data} -c listen_addresses=127.0.0.1{string.Concat(_settings.Select(setting => $" -c {setting}"))}");

    /// <param name="mode">With <c>fast</c>, the server waits until readers of its log have confirmed all of it.</param>
    public void Stop(string mode = "immediate") =>
        RunPostgresProgram("pg_ctl", "stop", "-D", _data, "-m", mode, "-w", "-t", "170");

    public void Dispose()
    {
        Stop();
        Directory.Delete(_data, recursive: true);
    }

    private void RunPostgresProgram(string program, params string[] arguments)
    {
        var path = Path.Combine(_programs, program);
        if (Environment.UserName == "root")
        {
            Run("runuser", ["-u", "postgres", "--", path, .. arguments]);
        }
        else
        {
            Run(path, arguments);
        }
    }
}
