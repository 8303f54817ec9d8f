using System.Diagnostics;
using System.Net.Sockets;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Milena.Support;

namespace Milena.Connectors.Tests.S3;

/// <summary>An object store of this machine, s3rver of npm. Without npm its tests are skipped, and with <c>CI</c> set they fail.</summary>
public sealed class ObjectServer : IDisposable
{
    public const string Key = "S3RVER";

    /// <summary>Once for all classes, which run side by side: two installations into one folder disturb each other.</summary>
    private static readonly Lazy<string> Program = new(() => Path.Combine(Install("s3rver", "3.7.1"), "bin", "s3rver.js"));

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("milena-s3rver-data-");
    private Process? _process;

    public ObjectServer()
    {
        // Amazon's client would otherwise ask the network for what tests give it.
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
    }

    public int Port { get; } = FreePorts.One();

    public string Url => $"http://127.0.0.1:{Port}";

    /// <summary>A new bucket.</summary>
    public async Task<TestBucket> CreateBucketAsync()
    {
        _process ??= Start();
        var client = new AmazonS3Client(
            new BasicAWSCredentials(Key, Key),
            new AmazonS3Config
            {
                ServiceURL = Url,
                AuthenticationRegion = "us-west-2",
                ForcePathStyle = true,
                DefaultConfigurationMode = DefaultConfigurationMode.Standard
            });
        var name = $"bucket-{Guid.NewGuid():N}";
        await client.PutBucketAsync(new PutBucketRequest { BucketName = name });
        return new TestBucket(client, name, Url);
    }

    /// <summary>Ends the server. What it has stays for <see cref="StartAgain"/>.</summary>
    public void Kill()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        _process = null;
    }

    public void StartAgain() => _process = Start();

    public void Dispose()
    {
        Kill();
        _data.Delete(recursive: true);
    }

    private Process Start()
    {
        // It makes the tokens for further pages of a list with a cipher that OpenSSL counts as legacy.
        var process = Process.Start(
            new ProcessStartInfo(
                "node", ["--openssl-legacy-provider", Program.Value, "-d", _data.FullName, "-a", "127.0.0.1", "-p", $"{Port}", "-s"]))!;
        Wait.Until(() => Answers(Port), () => "s3rver answers");
        return process;
    }

    /// <summary>Installs a package of npm into a temporary folder, where later runs find it.</summary>
    /// <returns>The package's folder.</returns>
    internal static string Install(string package, string version)
    {
        var hasNode = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, "npm")));
        Assert.True(hasNode || Environment.GetEnvironmentVariable("CI") is null, "npm is missing.");
        Skip.IfNot(hasNode, "npm is missing: install Node.js");
        var folder = Path.Combine(Path.GetTempPath(), $"milena-{package}-{version}");
        // Test projects run side by side, too.
        FileStream? alone = null;
        Wait.Until(() => TryLock($"{folder}.lock", out alone), () => $"no other process installs {package}");
        using var held = alone;
        // npm writes this file last.
        if (!File.Exists(Path.Combine(folder, "node_modules", ".package-lock.json")))
        {
            Directory.CreateDirectory(folder);
            using var npm = Process.Start(new ProcessStartInfo(
                "npm", ["install", $"{package}@{version}", "--prefix", folder, "--ignore-scripts", "--no-audit", "--no-fund", "--silent"]))!;
            Assert.True(npm.WaitForExit(Wait.Timeout), "npm does not end.");
            Assert.Equal(0, npm.ExitCode);
        }

        return Path.Combine(folder, "node_modules", package);
    }

    private static bool TryLock(string path, out FileStream? held)
    {
        try
        {
            held = new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            return true;
        }
        catch (IOException)
        {
            held = null;
            return false;
        }
    }

    internal static bool Answers(int port)
    {
        try
        {
            using var probe = new TcpClient("127.0.0.1", port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
