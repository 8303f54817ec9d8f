using System.Diagnostics;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Milena.Support;

namespace Milena.Connectors.Tests.S3;

/// <summary>
/// A local object store: MinIO if it's installed in <c>TEST_SERVERS</c>, otherwise s3rver from npm.
/// </summary>
/// <remarks>With neither MinIO nor npm its tests are skipped, and with <c>CI</c> set they fail.</remarks>
public sealed class ObjectServer : IDisposable
{
    private static readonly string? Minio = ServerProcess.FindInstalled("minio");

    /// <summary>
    /// The path of s3rver. It's installed once for all test classes, because concurrent installations into one folder
    /// conflict.
    /// </summary>
    private static readonly Lazy<string> Program =
        new(() => Path.Combine(Install("s3rver", "3.7.1"), "bin", "s3rver.js"));

    private readonly ServerProcess _server = new();

    public ObjectServer()
    {
        // Keep the AWS SDK from querying EC2 instance metadata for settings that the tests provide.
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
    }

    /// <summary>
    /// MinIO checks signatures and conditions, and lists unfinished uploads. s3rver does none of these.
    /// </summary>
    public static bool IsMinio => Minio is not null;

    /// <summary>Both the id and the secret of the access key.</summary>
    public static string Key => IsMinio ? "MINIOKEY" : "S3RVER";

    public int Port { get; } = FreePorts.One();

    public string Url => $"http://127.0.0.1:{Port}";

    /// <summary>A new bucket.</summary>
    public async Task<TestBucket> CreateBucketAsync()
    {
        if (!_server.IsStarted)
        {
            StartAgain();
        }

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

    /// <summary>Kills the server. Its data is kept for <see cref="StartAgain"/>.</summary>
    public void Kill() => _server.Kill();

    public void StartAgain()
    {
        var data = Directory.CreateDirectory(Path.Combine(_server.Folder, "data")).FullName;
        if (Minio is null)
        {
            // s3rver creates continuation tokens with a cipher that needs OpenSSL's legacy provider.
            _server.Start(
                [
                    "node", "--openssl-legacy-provider", Program.Value, "-d", data, "-a", "127.0.0.1", "-p", $"{Port}",
                    "-s",
                ],
                () => ServerProcess.Listens(Port));
            return;
        }

        _server.Variables["MINIO_ROOT_USER"] = Key;
        _server.Variables["MINIO_ROOT_PASSWORD"] = Key;
        _server.Variables["MINIO_KMS_SECRET_KEY"] = $"my-key:{Convert.ToBase64String(new byte[32])}";
        _server.Variables["MINIO_BROWSER"] = "off";
        _server.Variables["MINIO_UPDATE"] = "off";
        _server.Variables["HOME"] = _server.Folder;
        _server.Start(
            [Path.Combine(Minio, "bin", "minio"), "server", data, "--address", $"127.0.0.1:{Port}"],
            () => ServerProcess.Responds($"{Url}/minio/health/cluster"));
    }

    public void Dispose() => _server.Dispose();

    /// <summary>Installs a package of npm into a temporary folder, where later runs find it.</summary>
    /// <returns>The package's folder.</returns>
    internal static string Install(string package, string version)
    {
        var hasNode = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, "npm")));
        Assert.True(hasNode || Environment.GetEnvironmentVariable("CI") is null, "npm is missing.");
        Skip.IfNot(hasNode, "npm is missing: install Node.js");
        var folder = Path.Combine(Path.GetTempPath(), $"milena-{package}-{version}");
        // Use a file lock, because test projects also run in parallel.
        FileStream? lockFile = null;
        Wait.Until(() => TryLock($"{folder}.lock", out lockFile), () => $"no other process installs {package}");
        using var held = lockFile;
        // npm writes this file last.
        if (!File.Exists(Path.Combine(folder, "node_modules", ".package-lock.json")))
        {
            Directory.CreateDirectory(folder);
            using var npm = Process.Start(new ProcessStartInfo(
                "npm",
                [
                    "install", $"{package}@{version}", "--prefix", folder, "--ignore-scripts", "--no-audit",
                    "--no-fund", "--silent",
                ]))!;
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
}
