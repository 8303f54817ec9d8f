using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// The client programs under <c>Programs</c>, each built once for a test run. See the README there for what each can
/// do.
/// </summary>
public static class ClientPrograms
{
    private static readonly ConcurrentDictionary<string, Lazy<string[]>> Built = new();

    /// <summary>The Kafka client libraries under test.</summary>
    public static readonly string[] All =
    [
        "confluent-python", "kafka-python", "kafkajs", "confluent-go", "sarama", "java", "confluent-dotnet",
        "milena-client"
    ];

    /// <summary>The clients whose key partitioner is, or can be set to, the Java client's murmur2.</summary>
    public static readonly string[] Murmur2 =
    [
        "confluent-python", "kafka-python", "kafkajs", "confluent-go", "java", "confluent-dotnet", "milena-client"
    ];

    /// <summary>The schema registry clients. They implement the commands that write and read sample orders.</summary>
    public static readonly string[] WithSchemas =
        ["schemas-dotnet", "schemas-python", "schemas-javascript", "schemas-kafkajs"];

    private static string Sources => Path.Combine(AppContext.BaseDirectory, "Conformance", "Programs");

    /// <summary>Runs a command of a client program and waits for the program to exit.</summary>
    /// <returns>The lines of its standard output.</returns>
    public static string[] Run(string client, params string[] arguments)
    {
        var command = GetCommandLine(client);
        return Clients.Run(command[0], null, [.. command[1..], .. arguments])
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>Starts a command whose input stays open.</summary>
    public static Process Start(string client, params string[] arguments) =>
        StartInGroup(client, protocol: "classic", arguments);

    /// <summary>As <see cref="Start"/>, for a member of a group.</summary>
    /// <param name="protocol">
    /// The group protocol: <c>classic</c>, or if the client supports it, <c>cooperative</c> or <c>consumer</c>
    /// (KIP-848).
    /// </param>
    public static Process StartInGroup(string client, string protocol, params string[] arguments) =>
        Process.Start(StartInfoInGroup(client, protocol, arguments))!;

    /// <summary>Creates the start info for <see cref="StartInGroup"/>.</summary>
    public static ProcessStartInfo StartInfoInGroup(string client, string protocol, params string[] arguments)
    {
        var command = GetCommandLine(client);
        var start = new ProcessStartInfo(command[0], [.. command[1..], .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        start.Environment["GROUP_PROTOCOL"] = protocol;
        return start;
    }

    /// <summary>Builds a Go program against the libraries from Debian's packages, and returns its path.</summary>
    public static string BuildGo(string source)
    {
        Clients.Require(
            "go",
            "apt-get install golang-go golang-github-confluentinc-confluent-kafka-go-dev golang-github-shopify-sarama-dev");
        var program = Path.Combine(Directory.CreateTempSubdirectory("milena-go-").FullName, "client");
        var build = new ProcessStartInfo("go", ["build", "-ldflags=-s -w", "-o", program, source]);
        build.Environment["GO111MODULE"] = "off";
        build.Environment["GOPATH"] = "/usr/share/gocode";
        // Allow extra time: with an empty cache, Go also compiles the client library while other tests are running.
        ExternalProgram.Run(build, timeout: 3 * Wait.Timeout).EnsureSuccess();
        return program;
    }

    private static string[] GetCommandLine(string client) => client switch
    {
        "confluent-python" => GetPythonCommand("confluent.py", "python3-confluent-kafka"),
        "kafka-python" => GetPythonCommand("kafka_python.py", "python3-kafka"),
        "confluent-go" => BuildOnce(client, () => [BuildGo(Path.Combine(Sources, "confluent_go", "main.go"))]),
        "sarama" => BuildOnce(client, () => [BuildGo(Path.Combine(Sources, "sarama_go", "main.go"))]),
        "kafkajs" => BuildOnce(client, () => InstallNode("kafkajs", "client.js")),
        "java" => BuildOnce(client, () => CompileJava("Client")),
        "java-streams" => BuildOnce(client, () => CompileJava("Counting")),
        "confluent-dotnet" => ["dotnet", Path.Combine(AppContext.BaseDirectory, "Milena.Conformance.Client.dll")],
        "schemas-dotnet" => GetCommandLine("confluent-dotnet"),
        "schemas-python" => BuildOnce(client, PreparePythonSchemaClient),
        "schemas-javascript" => BuildOnce(client, PrepareJavaScriptSchemaClient),
        "schemas-kafkajs" => BuildOnce(client, () => InstallNode("schemas", "kafkajs.js")),
        "milena-client" => ["dotnet", Path.Combine(AppContext.BaseDirectory, "Milena.Conformance.Milena.dll")],
        _ => throw new ArgumentException($"There is no client program {client}."),
    };

    private static string[] BuildOnce(string client, Func<string[]> build) =>
        Built.GetOrAdd(client, _ => new Lazy<string[]>(build)).Value;

    private static string[] GetPythonCommand(string script, string package)
    {
        Clients.Require("python3", $"apt-get install {package}");
        return ["/usr/bin/python3", Path.Combine(Sources, script)];
    }

    private static string[] PreparePythonSchemaClient()
    {
        RequireProtoc();
        Clients.RequirePythonModules(
            "apt-get install python3-confluent-kafka python3-requests python3-avro python3-jsonschema python3-protobuf",
            "confluent_kafka", "requests", "avro", "jsonschema", "google.protobuf");
        return ["/usr/bin/python3", Path.Combine(Sources, "schemas", "confluent.py")];
    }

    private static string[] PrepareJavaScriptSchemaClient()
    {
        RequireProtoc();
        return InstallNode("schemas", "confluent.js");
    }

    private static void RequireProtoc() => Clients.Require("protoc", "apt-get install protobuf-compiler");

    /// <summary>
    /// Installs the npm packages from the folder's lock file, unless they are up to date. Returns the command line that
    /// runs the program.
    /// </summary>
    private static string[] InstallNode(string folder, string program)
    {
        Clients.Require("npm", "install Node.js");
        var path = Path.Combine(Sources, folder);
        BuildOnce(path, () =>
        {
            // npm writes this file last.
            var installed = Path.Combine(path, "node_modules", ".package-lock.json");
            if (File.GetLastWriteTimeUtc(installed) < File.GetLastWriteTimeUtc(Path.Combine(path, "package-lock.json")))
            {
                AddDownloadAddresses(Path.Combine(path, "package-lock.json"));
                Clients.Run(
                    "npm",
                    null,
                    ["ci", "--prefix", path, "--no-audit", "--no-fund", "--ignore-scripts"],
                    3 * Wait.Timeout);
            }

            return [];
        });
        return ["node", Path.Combine(path, program)];
    }

    /// <summary>
    /// Adds a download URL to each package. The lock files have none, so that they work with any mirror, but without a
    /// URL npm first downloads each package's full version list. npm still verifies the lock file's hashes.
    /// </summary>
    private static void AddDownloadAddresses(string lockFile)
    {
        const string Folder = "node_modules/";
        var registry = Clients.Run("npm", null, ["config", "get", "registry"]).Trim().TrimEnd('/');
        var content = JsonNode.Parse(File.ReadAllText(lockFile))!;
        foreach (var (packagePath, package) in content["packages"]!.AsObject().Where(entry => entry.Key.Length > 0))
        {
            var name = (string?)package!["name"] ?? packagePath.Split(Folder)[^1];
            package["resolved"] = $"{registry}/{name}/-/{name.Split('/')[^1]}-{package["version"]}.tgz";
        }

        File.WriteAllText(lockFile, content.ToJsonString());
    }

    private static string[] CompileJava(string program)
    {
        var libraries = Environment.GetEnvironmentVariable("KAFKA_LIBS");
        Skip.If(string.IsNullOrEmpty(libraries), "KAFKA_LIBS names no folder of Kafka's jars");
        Clients.Require("javac", "apt-get install default-jdk-headless");
        var classes = Directory.CreateTempSubdirectory("milena-java-").FullName;
        string[] quick = [.. QuickJava.Options.Select(option => $"-J{option}"), "-proc:none"];
        var source = Path.Combine(Sources, "java", $"{program}.java");
        Clients.Run("javac", null, [.. quick, "-encoding", "UTF-8", "-cp", $"{libraries}/*", "-d", classes, source]);
        return
        [
            "java", .. QuickJava.ClientOptions, "-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8", "-cp",
            $"{classes}:{libraries}/*", program,
        ];
    }
}
