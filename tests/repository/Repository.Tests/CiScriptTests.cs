using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>The scripts of <c>.ci</c>.</summary>
[Collection(BuildScript.Collection)]
[Trait("Set", "Full")]
public sealed class CiScriptTests
{
    [SkippableTheory]
    [InlineData("KafkaLibsTests")]
    [InlineData("PlanTests")]
    [InlineData("ReportTests")]
    public async Task The_tests_of_the_Python_scripts_pass(string testClass)
    {
        Clients.Require("python3", "apt-get install python3");
        var result = await ExternalProgram.RunAsync(
            "python3", "-B", Checkout.InProject("Repository.Tests", "ci_tests.py"), testClass);
        Assert.True(result.ExitCode == 0, result.Text);
    }

    [Fact]
    public async Task Only_the_test_projects_that_a_change_can_affect_are_run()
    {
        (string File, string Ending)[] changes =
        [
            ("src/Low/New.cs", "=A.Tests+Repository.Tests"),
            ("src/High/Linked.cs", "=A.Tests+B.Tests+Repository.Tests"),
            ("tests/B/New.cs", "=B.Tests+Repository.Tests"),
            ("tests/page.md", "=B.Tests+Repository.Tests"),
            ("src/Unused/README.md", "=B.Tests+Repository.Tests"),
            ("src/Directory.Build.props", "=A.Tests+B.Tests+Repository.Tests"),
            ("src/Unused/New.cs", "=Repository.Tests"),
        ];
        using var copy = new ScriptCopy();
        copy.AddFile(
            ".ci/find-affected-tests.ps1", File.ReadAllText(Checkout.PathOf(".ci", "find-affected-tests.ps1")));
        copy.AddFile("src/Low/Low.csproj", "<Project />");
        copy.AddFile("src/Unused/Unused.csproj", "<Project />");
        copy.AddFile("src/High/High.csproj", """<Project><ProjectReference Include="../Low/Low.csproj" /></Project>""");
        copy.AddFile(
            "tests/A/A.Tests.csproj",
            """<Project><ProjectReference Include="../../src/High/High.csproj" /></Project>""");
        copy.AddFile(
            "tests/B/B.Tests.csproj", """<Project><Compile Include="Own.cs;../../src/High/Link*.cs" /></Project>""");
        copy.AddFile("tests/B/Own.cs", "Checkout.PathOf");
        copy.AddFile("tests/Repository/Repository.Tests.csproj", "<Project />");
        copy.AddFile("Cluster.sln", """
            "tests\A\A.Tests.csproj" "tests\B\B.Tests.csproj" "src\High\High.csproj" "src\Low\Low.csproj" "src\Unused\Unused.csproj"
            "tests\Repository\Repository.Tests.csproj"
            """);
        var script = $$"""
            Set-Location '{{Path.GetDirectoryName(copy.Script)}}'
            function Save-Commit { git add .; git -c user.name=Test -c user.email=test@example.com commit -q --no-gpg-sign -m Test }
            git init -q -b main
            Save-Commit
            git switch -q -c topic
            foreach ($file in '{{string.Join("', '", changes.Select(change => change.File))}}') {
                Set-Content $file text
                ./build.ps1 test --changed=HEAD -DryRun
                Save-Commit
            }
            ./build.ps1 test --changed=HEAD -DryRun
            ./build.ps1 test --changed -DryRun -v q
            """;

        var result = await BuildScript.StartAsync(
            "dotnet", BuildScript.PowerShell, "-NoProfile", "-NonInteractive", "-Command", script);

        Assert.True(result.Output.Count == changes.Length + 2, result.Text + result.Error);
        Assert.All(
            changes, (change, index) => Assert.EndsWith(change.Ending, result.Output[index], StringComparison.Ordinal));
        Assert.Equal("Nothing to run: no change affects a test project.", result.Output[^2]);
        Assert.Equal(
            "dotnet test Cluster.sln -c Release -p:MilenaTests=A.Tests+B.Tests+Repository.Tests -v q",
            result.Output[^1]);
    }
}
