namespace Milena.Repository.Tests.PublicApi;

/// <summary>A change that can break a program that was built against the released API.</summary>
/// <param name="Line">The change, as <c>.ci/api/broken.txt</c> lists it.</param>
/// <param name="Name">The type or member whose users are affected.</param>
internal sealed record ApiBreak(ApiFact Line, string Name)
{
    public static ApiBreak Lost(ApiFact fact) => new(fact with { Text = $"lost: {fact.Text}" }, fact.Name);

    /// <summary>Something new that all users of the type must implement or set.</summary>
    public static ApiBreak Demanded(ApiFact fact) => new(fact with { Text = $"demands: {fact.Text}" }, fact.TypeName);
}
