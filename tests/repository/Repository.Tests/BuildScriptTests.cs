using Milena.Support;

namespace Milena.Repository.Tests;

[Collection(BuildScript.Collection)]
[Trait("Set", "Full")]
public sealed class BuildScriptTests
{
    private static readonly string[] Targets =
        ["build", "test", "bench", "publish", "pack", "release", "clean", "help"];

    private static readonly (string Arguments, string Command)[] DryRuns =
    [
        ("build", "dotnet build Cluster.sln -c Release"),
        ("build -Configuration Debug", "dotnet build Cluster.sln -c Debug"),
        ("test", "dotnet test Cluster.sln -c Release"),
        ("test --filter 'Name~a b'", "dotnet test Cluster.sln -c Release --filter 'Name~a b'"),
        ("publish", "dotnet publish src/Node -c Release -o out/milena"),
        ("pack", "dotnet pack Cluster.sln -c Release -o out/packages"),
        ("release", "bash deploy/packaging/release.sh out/release -c Release"),
        ("publish -c Debug -Output:here", "dotnet publish src/Node -c Debug -o here"),
        ("pack -Conf Debug --output here", "dotnet pack Cluster.sln -c Debug -o here"),
        ("build -target:Rebuild -o here", "dotnet build Cluster.sln -c Release -o here -target:Rebuild"),
    ];

    /// <summary>The results of the calls without side effects, keyed by arguments. They run in one process.</summary>
    private static readonly Lazy<Task<Dictionary<string, BuildScript.Result>>> ReadOnlyCallResults = new(async () =>
    {
        string[] calls = ["", "help", "biuld", .. DryRuns.Select(run => $"{run.Arguments} -DryRun")];
        return calls.Zip(await BuildScript.RunEachAsync(calls)).ToDictionary();
    });

    [Theory]
    [InlineData("")]
    [InlineData("help")]
    public async Task No_target_or_help_lists_the_targets(string arguments)
    {
        var result = (await ReadOnlyCallResults.Value)[arguments];
        Assert.Equal(("", 0), (result.Error, result.ExitCode));
        Assert.All(Targets, target => Assert.Matches($@"(?m)^  {target}\s+\S", result.Text));
    }

    [Fact]
    public async Task A_dry_run_prints_the_command_of_its_target()
    {
        var calls = await ReadOnlyCallResults.Value;
        var results = Array.ConvertAll(DryRuns, run => calls[$"{run.Arguments} -DryRun"]);
        Assert.All(results, result => Assert.Equal(("", 0), (result.Error, result.ExitCode)));
        Assert.Equal(DryRuns.Select(run => run.Command), results.Select(result => result.Output[^1]));
    }

    [SkippableTheory]
    [InlineData("""./build.ps1 bench "$@" """)]
    [InlineData("""pwsh -NoProfile -Command "./build.ps1 bench $*; exit \$LASTEXITCODE" """)]
    public async Task Arguments_for_dotnet_arrive_as_they_are_typed_in_bash_and_in_PowerShell(string command)
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The stand-in for dotnet is a shell script.");
        // Both shells read these quotation marks alike.
        string[] typed =
        [
            "--filter", "'*'", "'build.ps?'", "'~'", "-p:X=1", "-p:Y='a b;c'", "-p:Version=1.2.0", "-p:List=a,b", "-v",
            "q", "-m:01",
            "-t:Rebuild", "-d", "--logger", "a,b", "1.10", "''", "'say \"so\"'", "'$HOME'", "--", "-c", "-DryRun",
        ];
        var expected = Array.ConvertAll(typed, word => word.Replace("'", "", StringComparison.Ordinal));
        using var copy = new ScriptCopy();
        copy.AddFile("tests/benchmarks/Benchmarks/Benchmarks.csproj");
        copy.AddFile("bin/dotnet", "#!/bin/sh\nprintf '[%s]\\n' \"$@\"\nexit 3\n");
        copy.AddFile("bin/pwsh", $"#!/bin/sh\nexec \"$REAL_DOTNET\" '{BuildScript.PowerShell}' \"$@\"\n");
        // Replace the scripts with copies first. A child process started by a parallel test can inherit this process's
        // write handle, and Linux refuses to execute a file that is open for writing.
        const string Setup = """
            cd "${0%/*}"
            for file in build.ps1 bin/*; do cp "$file" copy; chmod +x copy; mv -f copy "$file"; done
            export REAL_DOTNET=$(command -v dotnet) PATH=$PWD/bin:$PATH;
            """;

        var result = await BuildScript.StartAsync(
            "bash",
            [
                "-c",
                $"{Setup} {command}",
                copy.Script,
                .. command.StartsWith("pwsh", StringComparison.Ordinal) ? typed : expected,
            ]);

        Assert.Equal(("", 3), (result.Error, result.ExitCode));
        Assert.Equal(expected.Select(word => $"[{word}]"), result.Output.SkipWhile(line => line != "[--]").Skip(1));
    }

    [Fact]
    public async Task The_test_target_runs_the_command_from_the_README()
    {
        var named = Page.Readme.GetSingleBlock("bash", "dotnet test").Lines
            .Single(line => line.Command.StartsWith("dotnet test", StringComparison.Ordinal)).Command;
        Assert.StartsWith(named, (await ReadOnlyCallResults.Value)["test -DryRun"].Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Bench_runs_only_if_the_benchmark_project_exists()
    {
        using var copy = new ScriptCopy();
        Assert.Equal(
            "Nothing to run: there is no tests/benchmarks/Benchmarks.",
            (await BuildScript.RunAsync("bench", copy.Script)).Text);
        copy.AddFile("tests/benchmarks/Benchmarks/Benchmarks.csproj");
        var result = await BuildScript.RunAsync("bench --filter '*' -DryRun", copy.Script);
        Assert.Equal("dotnet run -c Release --project tests/benchmarks/Benchmarks -- --filter '*'", result.Text);
    }

    [Fact]
    public async Task Clean_deletes_only_build_output_and_a_dry_run_deletes_nothing()
    {
        using var copy = new ScriptCopy();
        string[] built = ["src/A/bin/Release/a.dll", "src/A/obj/a.json", "tests/A.Tests/bin/a.dll", "out/milena/a.dll"];
        string[] userFiles = ["src/A/A.cs", "tests/A.Tests/bin.cs", "data/00000000000000000000.log", "other/bin/tool"];
        Array.ForEach([.. built, .. userFiles], copy.AddFile);
        // Windows permits links only to administrators.
        if (!OperatingSystem.IsWindows())
        {
            copy.AddLink("src/linked", "other");
        }

        var harmless =
            await BuildScript.RunEachAsync(["clean -DryRun", "clean -Dry:true", "clean --only-some"], copy.Script);
        var dryRun = harmless[0];
        Assert.Equal(
            ["delete out", "delete src/A/bin", "delete src/A/obj", "delete tests/A.Tests/bin"],
            dryRun.Output.Order(StringComparer.Ordinal));
        Assert.Equal(dryRun.Output, harmless[1].Output);
        Assert.Equal(2, harmless[2].ExitCode);
        Assert.All(built, file => Assert.True(copy.Has(file), file));

        var result = await BuildScript.RunAsync("clean", copy.Script);
        Assert.Equal(("", 0), (result.Error, result.ExitCode));
        Assert.All(built, file => Assert.False(copy.Has(file), file));
        Assert.All(userFiles, file => Assert.True(copy.Has(file), file));
    }

    [Fact]
    public async Task Publish_produces_a_working_node_with_third_party_notices()
    {
        var folder = Directory.CreateTempSubdirectory("milena-published-");
        try
        {
            // The tests' own build is published: building again would replace files that other tests are running.
            var result = await BuildScript.RunAsync(
                $"publish -Configuration {Checkout.Configuration} -Output {folder.FullName} --no-build");
            Assert.True(result.ExitCode == 0, result.Text + result.Error);
            var program = Path.GetFileName(NodeProcess.Program);
            // Identical assemblies show that publishing keeps any ahead-of-time compilation of the build.
            var built = Checkout.PathOf("src", "Node", "bin", Checkout.Configuration, "net11.0");
            Assert.Equal(
                File.ReadAllBytes(Path.Combine(built, "milena.dll")),
                File.ReadAllBytes(Path.Combine(folder.FullName, "milena.dll")));
            Assert.Equal(
                File.ReadAllBytes(Path.Combine(built, "Akka.dll")),
                File.ReadAllBytes(Path.Combine(folder.FullName, "Akka.dll")));
            var notice = File.ReadAllText(Path.Combine(folder.FullName, "THIRD-PARTY-NOTICES.txt"));
            ReleaseTests.AssertNoticeCovers(
                File.ReadAllText(Path.Combine(folder.FullName, "milena.deps.json")), notice);
            Assert.Contains("\n.NET and ASP.NET Core", notice, StringComparison.Ordinal);
            using var node = new NodeProcess { Executable = Path.Combine(folder.FullName, program) }.Start();
            await ConfluentClient.AssertServesAsync(node.Address);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task Pack_reports_when_no_project_is_packable()
    {
        using var copy = new ScriptCopy();
        copy.AddFile(
            "A.csproj",
            """<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><TargetFramework>net11.0</TargetFramework><IsPackable>false</IsPackable></PropertyGroup></Project>""");
        copy.AddFile("Cluster.sln", SolutionOf("A.csproj"));
        var result = await BuildScript.RunAsync("pack", copy.Script);
        Assert.True(result.ExitCode == 0, result.Text + result.Error);
        Assert.Equal("Nothing was packed: no project sets IsPackable.", result.Output[^1]);
    }

    [Fact]
    public async Task A_commit_after_changed_and_a_space_is_rejected()
    {
        var result = await BuildScript.RunAsync("test --changed HEAD~1");
        Assert.Equal(2, result.ExitCode);
        Assert.Contains("--changed=HEAD~1", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unknown_target_prints_one_error_line_and_exits_with_code_2()
    {
        var result = (await ReadOnlyCallResults.Value)["biuld"];
        Assert.Equal(2, result.ExitCode);
        Assert.Empty(result.Output);
        Assert.Equal("build.ps1: there is no target 'biuld'. Try: ./build.ps1 help", result.Error.TrimEnd());
    }

    [Fact]
    public async Task The_script_exits_with_the_code_of_a_failed_command()
    {
        using var copy = new ScriptCopy();
        var result = await BuildScript.RunAsync("pack", copy.Script);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("MSB1009", result.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("Nothing was packed", result.Text, StringComparison.Ordinal);
    }

    private static string SolutionOf(string project) => $$"""
        Microsoft Visual Studio Solution File, Format Version 12.00
        Project("{FAE04EC0-301F-11D3-BF4B-00C04F79EFBC}") = "A", "{{project}}", "{11111111-1111-1111-1111-111111111111}"
        EndProject
        Global
          GlobalSection(SolutionConfigurationPlatforms) = preSolution
            Release|Any CPU = Release|Any CPU
          EndGlobalSection
          GlobalSection(ProjectConfigurationPlatforms) = postSolution
            {11111111-1111-1111-1111-111111111111}.Release|Any CPU.ActiveCfg = Release|Any CPU
            {11111111-1111-1111-1111-111111111111}.Release|Any CPU.Build.0 = Release|Any CPU
          EndGlobalSection
        EndGlobal
        """;
}
