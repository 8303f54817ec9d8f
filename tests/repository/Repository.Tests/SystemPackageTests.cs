using System.Diagnostics;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>The packages that <c>deploy/package.sh</c> builds, in folders of their own and not on this machine's system.</summary>
[Trait("Set", "Full")]
public sealed class SystemPackageTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-system-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [SkippableFact]
    public async Task A_debian_package_is_installed_upgraded_and_removed()
    {
        Skip.IfNot(OperatingSystem.IsLinux() && File.Exists("/usr/bin/dpkg-deb"), "dpkg-deb is not installed.");
        Skip.IfNot(Environment.IsPrivilegedProcess, "Only root may install packages, also into a folder.");
        var package = await PackAsync("deb");
        var root = Path.Combine(_folder, "root");
        Directory.CreateDirectory(Path.Combine(root, "var/lib/dpkg/updates"));
        Directory.CreateDirectory(Path.Combine(root, "var/lib/dpkg/info"));
        await File.WriteAllTextAsync(Path.Combine(root, "var/lib/dpkg/status"), "");
        await InstallAsync("--install", package);

        using var node = new NodeProcess { Executable = Path.Combine(root, "usr/bin/milena"), Patience = Patience };
        var configuration = Path.Combine(root, "etc/milena/node.conf");
        node.Start("--config", configuration);
        await ConfluentClient.ProduceAsync(node.Address, "kept", "k", "v");
        Assert.Equal(0, node.Stop());

        await File.AppendAllTextAsync(configuration, "# changed by its owner\n");
        await InstallAsync("--install", await NextVersionAsync(package));
        Assert.EndsWith("# changed by its owner\n", await File.ReadAllTextAsync(configuration), StringComparison.Ordinal);
        node.Start("--config", configuration);
        Assert.Equal(("k", "v"), ConfluentClient.ReadFirst(node.Address, "kept"));
        Assert.Equal(0, node.Stop());

        await InstallAsync("--remove", "milena");
        Assert.False(Directory.Exists(Path.Combine(root, "opt/milena")));
        Assert.True(File.Exists(configuration));
        await InstallAsync("--purge", "milena");
        Assert.False(File.Exists(configuration));

        // What it depends on is installed on the machine, of which this root knows nothing.
        Task InstallAsync(params string[] what) => RunAsync("dpkg", [$"--root={root}", "--force-depends", "--force-script-chrootless", .. what]);
    }

    [SkippableFact]
    public async Task An_archive_runs_where_it_is_unpacked()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The archive is for Linux.");
        Skip.IfNot(TestProfile.IsNightly, "It has the files of the Debian package; PROFILE=nightly packs them again.");
        var archive = await PackAsync("tar");
        await RunAsync("tar", "-xzf", archive, "-C", _folder);
        using var node = new NodeProcess { Executable = Path.Combine(_folder, Path.GetFileName(archive).Replace(".tar.gz", "", StringComparison.Ordinal), "milena"), Patience = Patience };
        node.Start();
        await ConfluentClient.AssertServesAsync(node.Address);
    }

    /// <remarks>The tests' own build is packed: building again would replace files that other tests are running.</remarks>
    private async Task<string> PackAsync(string kind) =>
        (await RunAsync("bash", Checkout.PathOf("deploy", "package.sh"), kind, _folder, "--no-build", "-c", Checkout.Configuration)).Trim().Split('\n')[^1];

    /// <summary>The same files under a higher version.</summary>
    private async Task<string> NextVersionAsync(string package)
    {
        var tree = Path.Combine(_folder, "next");
        await RunAsync("dpkg-deb", "--raw-extract", package, tree);
        var control = Path.Combine(tree, "DEBIAN", "control");
        await File.WriteAllTextAsync(control, (await File.ReadAllTextAsync(control)).Replace("\nVersion: ", "\nVersion: 1:", StringComparison.Ordinal));
        await RunAsync("dpkg-deb", "--root-owner-group", "-Znone", "--build", tree, $"{tree}.deb");
        return $"{tree}.deb";
    }

    /// <returns>What it printed.</returns>
    private static async Task<string> RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        try
        {
            await process.WaitForExitAsync().WaitAsync(Patience);
        }
        catch (TimeoutException)
        {
            process.Kill(entireProcessTree: true);
            throw;
        }

        // A process that it left behind may hold them open.
        await Task.WhenAll(output, error).WaitAsync(Patience);
        Assert.True(process.ExitCode == 0, $"{program} {string.Join(' ', arguments)}: {await output}{await error}");
        return await output;
    }
}
