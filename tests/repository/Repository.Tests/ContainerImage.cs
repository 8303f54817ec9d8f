using System.Runtime.InteropServices;
using System.Text.Json;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Builds the last stage of the Dockerfile into a folder. The existing build output replaces the first stage.
/// </summary>
internal sealed class ContainerImage
{
    /// <summary>The UID of the non-root user in Microsoft's base images.</summary>
    public const string AppUser = "1654";

    public ContainerImage(string folder)
    {
        Root = Directory.CreateDirectory(folder).FullName;
        RunShell("mkdir -p etc usr/local/bin && mkdir -m 1777 tmp");
        var lines = File.ReadAllLines(Checkout.PathOf("deploy", "image", "Dockerfile"));
        var lastStageStart = Array.FindLastIndex(lines, line => line.StartsWith("FROM ", StringComparison.Ordinal)) + 1;
        foreach (var line in lines[lastStageStart..])
        {
            RunInstruction(line);
        }
    }

    public string Root { get; }

    public Dictionary<string, string> Variables { get; } = new()
    {
        ["PATH"] = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        ["APP_UID"] = AppUser,
    };

    public string User { get; private set; } = "0";

    public string WorkingDirectory { get; private set; } = "/";

    public IReadOnlyList<string> Command { get; private set; } = [];

    /// <summary>
    /// The command line that runs <paramref name="container"/> with <paramref name="root"/>, a copy of this image.
    /// </summary>
    public string[] CreateLaunchCommand(string root, ContainerSpec container) =>
    [
        "unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child",
        "bash", Checkout.InProject("Repository.Tests", "container.sh"),
        root, Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory()), container.Name,
        container.User ?? User, WorkingDirectory,
        .. container.Mounts.SelectMany(mount => new[] { mount.Source, mount.Target, mount.IsReadOnly ? "ro" : "rw" }),
        "--",
        .. Variables.Concat(container.Variables).Select(variable => $"{variable.Key}={variable.Value}"),
        .. container.Command ?? Command,
    ];

    private void RunInstruction(string line)
    {
        switch (line.Split(' '))
        {
            case [""] or ["#", ..] or ["EXPOSE", ..] or ["VOLUME", _]:
                break;
            case ["COPY", "--from=build", _, var target]:
                // Use hard links if source and target are on the same file system, and copy otherwise.
                RunShell(
                    """mkdir -p ".$2" && { cp -al "$1/." ".$2" || cp -a "$1/." ".$2"; }""",
                    Path.GetDirectoryName(NodeProcess.Program)!,
                    target);
                break;
            case ["COPY", var mode, var source, var target] when mode.StartsWith("--chmod=", StringComparison.Ordinal):
                RunShell("""install -D -m "$1" "$2" ".$3" """, mode.Split('=')[1], Checkout.PathOf(source), target);
                break;
            case ["RUN", ..]:
                Clients.Run(
                    "env",
                    null,
                    CreateLaunchCommand(
                        Root, new ContainerSpec("build") { Command = ["sh", "-c", line["RUN ".Length..]] }));
                // The copies of the image must not share these files.
                RunShell("rm pid && rm -r dev");
                break;
            case ["ENV", .. var variables]:
                Array.ForEach(variables, variable => Variables[variable.Split('=')[0]] = variable.Split('=', 2)[1]);
                break;
            case ["USER", var user]:
                User = user.StartsWith('$') ? Variables[user[1..]] : user;
                break;
            case ["WORKDIR", var folder]:
                WorkingDirectory = folder;
                break;
            case ["CMD", ..]:
                Command = JsonSerializer.Deserialize<string[]>(line["CMD ".Length..])!;
                break;
            default:
                throw new NotSupportedException($"The tests cannot carry out this line of the Dockerfile: {line}");
        }
    }

    private void RunShell(string script, params string[] arguments) =>
        Clients.Run("env", null, ["-C", Root, "sh", "-ec", script, "sh", .. arguments]);
}
