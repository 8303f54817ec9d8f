using System.Text.RegularExpressions;

namespace Milena.Repository.Tests.Architecture;

/// <summary>.NET reads 24:00 as 00:00, so all times of day are parsed by <c>TimesOfDay</c>.</summary>
public sealed partial class TimeOfDayParsingTests
{
    [Fact]
    public void Only_TimesOfDay_parses_times_of_day()
    {
        var files = SourceProject.All.SelectMany(project => project.Sources)
            .Where(file => ParserCall().IsMatch(File.ReadAllText(file)));
        Assert.Equal(["TimesOfDay.cs"], files.Select(Path.GetFileName).Distinct());
    }

    [GeneratedRegex(@"\bTimeOnly\.(Try)?Parse")]
    private static partial Regex ParserCall();
}
