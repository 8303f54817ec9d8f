using System.Globalization;

namespace Milena.Support;

/// <summary>
/// Reads PROFILE: unset for the quick tests, <c>full</c> for all tests, or <c>nightly</c> for additional seeds.
/// </summary>
public static class TestProfile
{
    private const string Variable = "PROFILE";
    private const string Nightly = "nightly";

    public static bool IsNightly { get; } = Environment.GetEnvironmentVariable(Variable) switch
    {
        null or "" or "full" => false,
        Nightly => true,
        var other =>
            throw new InvalidOperationException($"{Variable} is '{other}'; it may be unset, full or {Nightly}."),
    };

    /// <summary>
    /// Seeds from 1: always the same first ones, so that a nightly failure's seed can be tried by day.
    /// </summary>
    public static IEnumerable<int> Seeds(int usual, int nightly) =>
        SelectSlice(Enumerable.Range(1, IsNightly ? nightly : usual));

    /// <summary>
    /// With <c>SLICE=2/3</c>, the second of every three cases. Several parts of the nightly set share a long test in
    /// this way.
    /// </summary>
    public static IEnumerable<T> SelectSlice<T>(IEnumerable<T> cases)
    {
        var slice = Environment.GetEnvironmentVariable("SLICE");
        if (!IsNightly || string.IsNullOrEmpty(slice))
        {
            return cases;
        }

        var numbers = Array.ConvertAll(slice.Split('/'), text => int.Parse(text, CultureInfo.InvariantCulture));
        if (numbers is not [var number, var count] || number < 1 || number > count)
        {
            throw new InvalidOperationException($"SLICE is '{slice}'; it may be unset, or a fraction such as 2/3.");
        }

        return cases.Where((_, index) => index % count == number - 1);
    }
}
