using System.CommandLine;
using System.Globalization;
using System.IO.Compression;
using Milena.Cli.Access;
using Milena.Cli.Services;

namespace Milena.Cli.Diagnostics;

/// <summary><c>milena debug</c>.</summary>
internal static class DebugCommands
{
    public static Command Create() => new("debug") { CreateBundleCommand() };

    private static ClusterCommand CreateBundleCommand()
    {
        var file = new Argument<string?>("FILE")
        {
            Arity = ArgumentArity.ZeroOrOne,
            Description = "a zip file that does not exist yet  (default: milena-bundle-TIME.zip)"
        };
        var metrics = new Option<string[]>("--metrics")
        {
            HelpName = "URL",
            Description = "the address that a node has for its metrics, such as http://host1:9404; may be repeated",
            DefaultValueFactory = _ => []
        };
        var logs = new Option<string[]>("--log")
        {
            HelpName = "FILE",
            Description = "a file or a pipe with a node's log, of which the end is taken; may be repeated",
            DefaultValueFactory = _ => []
        };
        var services = new ServiceOptions();
        return new ClusterCommand(
            "bundle", "write the state, settings, metrics and logs of a cluster into one zip file", async session =>
            {
                var path = session.Get(file)
                    ?? string.Create(
                        CultureInfo.InvariantCulture, $"milena-bundle-{DateTime.UtcNow:yyyyMMdd-HHmmss}.zip");
                List<string> connectionArguments = ["--server", session.Server];
                if (session.ConfigFile is { } config)
                {
                    connectionArguments.AddRange(["--config", config]);
                }

                using var connections = services.Open(session);
                var bundle = new DebugBundle(connectionArguments, connections, session.Settings);
                try
                {
                    // Create the file first, so that an invalid path fails before the slow collection starts.
                    await using var zip = new ZipArchive(CreateOwnerOnlyFile(path), ZipArchiveMode.Create);
                    await bundle.CollectAsync(session.Get(metrics)!, session.Get(logs)!);
                    bundle.WriteTo(zip);
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException)
                {
                    throw new CommandException($"The file {path} cannot be written: {e.Message}");
                }

                session.Warn(bundle.Missing);
                session.Output.WriteResult($"Wrote {path}.", ("file", path), ("missing", bundle.Missing));
            }, "It has no records and no secrets. A part that cannot be had is named in missing.txt, and does not end the command.")
        { file, metrics, logs, services.All };
    }

    private static FileStream CreateOwnerOnlyFile(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        if (path.Length <= 0)
        {
            throw new CommandException("FILE is empty.");
        }

        return new FileStream(path, options);
    }
}
