using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Milena.Http;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// Makes a browser forget a password. HTTP has no request for that, so <c>console.js</c> replaces the login with an
/// empty one.
/// </summary>
internal static class Logout
{
    /// <summary>The user "-" with the password "-".</summary>
    private const string EmptyLogin = "Basic LTot";

    private static readonly object HasEmptyLogin = new();

    /// <param name="challenges">
    /// The console's authentication challenges. A browser replaces stored credentials only for the same realm.
    /// </param>
    public static void Map(IEndpointRouteBuilder routes, IReadOnlyList<string> challenges)
    {
        routes.MapPost("/logout", context =>
        {
            if (!context.Items.ContainsKey(HasEmptyLogin) && challenges.Count > 0)
            {
                context.Response.StatusCode = StatusCodes.Status401Unauthorized;
                context.Response.Headers.WWWAuthenticate = challenges.ToArray();
            }

            return Task.CompletedTask;
        }).WithMetadata(new OpenToEverybody());

        routes.MapGet(
            "/logout",
            context => PlainPage.WriteAsync(
                context, StatusCodes.Status200OK, CommonTexts.LoggedOut, "", (CommonTexts.LogIn, "./")))
            .WithMetadata(new OpenToEverybody());
    }

    /// <summary>Treats the empty login as none, so that the next visit is not audited as a wrong password.</summary>
    public static Task DropEmptyLoginAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Request.Headers.Authorization == EmptyLogin)
        {
            context.Request.Headers.Authorization = default;
            context.Items[HasEmptyLogin] = true;
        }

        return next(context);
    }
}
