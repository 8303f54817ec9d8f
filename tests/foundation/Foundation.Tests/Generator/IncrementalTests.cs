using Microsoft.CodeAnalysis;
using Milena.Protocol.Generator;

namespace Milena.Foundation.Tests.Generator;

/// <summary>An edit of one spec must not regenerate the codecs of the others.</summary>
public sealed class IncrementalTests
{
    private static readonly SpecText ApiSpec =
        new("ask.spec", "api 1 Ask 0 flexible none\nrequest\n  A int8 0+\nresponse\n  B int8 0+\n");
    private static readonly SpecText DataSpec = new("thing.spec", "data Thing 0 flexible none\n  A int8 0+\n");

    [Fact]
    public void Unchanged_specs_are_neither_parsed_nor_emitted_again()
    {
        var second = RunAgain(driver => driver, changedSource: true);
        Assert.All(
            Reasons(second, SpecGenerator.ParseStep), reason => Assert.Equal(IncrementalStepRunReason.Cached, reason));
        Assert.All(Outputs(second), reason => Assert.Equal(IncrementalStepRunReason.Cached, reason));
    }

    [Fact]
    public void Saving_identical_text_emits_nothing()
    {
        var same = new SpecText(DataSpec.Path, DataSpec.GetText()!.ToString());
        var second = RunAgain(driver => driver.ReplaceAdditionalText(DataSpec, same));
        Assert.Contains(IncrementalStepRunReason.Unchanged, Reasons(second, SpecGenerator.ParseStep));
        Assert.All(Outputs(second), reason => Assert.Equal(IncrementalStepRunReason.Cached, reason));
    }

    [Fact]
    public void Only_the_changed_spec_is_emitted_again()
    {
        var changed = new SpecText(DataSpec.Path, "data Thing 0 flexible none\n  A int16 0+\n");
        var second = RunAgain(driver => driver.ReplaceAdditionalText(DataSpec, changed));
        Assert.Equal(
            [IncrementalStepRunReason.Modified, IncrementalStepRunReason.Cached],
            Reasons(second, SpecGenerator.ParseStep).Order());
        Assert.Single(Outputs(second), reason => reason == IncrementalStepRunReason.Modified);
        Assert.Equal(2, Outputs(second).Count(reason => reason == IncrementalStepRunReason.Cached));
    }

    [Fact]
    public void The_catalog_is_regenerated_for_an_api_rename_but_not_for_a_field_change()
    {
        var field = RunAgain(driver => driver.ReplaceAdditionalText(ApiSpec, Replaced(ApiSpec, "A int8", "A int16")));
        Assert.All(
            Reasons(field, SpecGenerator.CatalogStep),
            reason => Assert.NotEqual(IncrementalStepRunReason.Modified, reason));
        var name = RunAgain(driver => driver.ReplaceAdditionalText(ApiSpec, Replaced(ApiSpec, "Ask", "Tell")));
        Assert.Contains(IncrementalStepRunReason.Modified, Reasons(name, SpecGenerator.CatalogStep));
        Assert.Contains("Tell = 1,", Catalog(name), StringComparison.Ordinal);
    }

    [Fact]
    public void A_duplicate_definition_is_reported_until_it_is_removed()
    {
        var clash = new SpecText("other.spec", DataSpec.GetText()!.ToString());
        var driver = GeneratorHarness.Driver(ApiSpec, DataSpec).RunGenerators(GeneratorHarness.Compilation());
        driver = driver.AddAdditionalTexts([clash]).RunGenerators(GeneratorHarness.Compilation());
        Assert.Single(driver.GetRunResult().Diagnostics);
        driver = driver.RemoveAdditionalTexts([clash]).RunGenerators(GeneratorHarness.Compilation());
        Assert.Empty(driver.GetRunResult().Diagnostics);
    }

    private static GeneratorRunResult RunAgain(
        Func<GeneratorDriver, GeneratorDriver> change, bool changedSource = false)
    {
        var first = GeneratorHarness.Driver(ApiSpec, DataSpec).RunGenerators(GeneratorHarness.Compilation());
        return change(first)
            .RunGenerators(GeneratorHarness.Compilation(changedSource ? "class Other;" : ""))
            .GetRunResult()
            .Results.Single();
    }

    private static SpecText Replaced(SpecText spec, string from, string to) =>
        new(spec.Path, spec.GetText()!.ToString().Replace(from, to, StringComparison.Ordinal));

    private static IReadOnlyList<IncrementalStepRunReason> Reasons(GeneratorRunResult result, string step) =>
        [.. result.TrackedSteps[step].SelectMany(run => run.Outputs).Select(output => output.Reason)];

    private static IReadOnlyList<IncrementalStepRunReason> Outputs(GeneratorRunResult result) =>
        [
            .. result.TrackedOutputSteps.Values.SelectMany(runs => runs)
                .SelectMany(run => run.Outputs)
                .Select(output => output.Reason),
        ];

    private static string Catalog(GeneratorRunResult result) =>
        result.GeneratedSources.Single(source => source.HintName == "ApiCatalog.g.cs").SourceText.ToString();
}
