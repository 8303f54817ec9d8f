using System.Net;
using Microsoft.AspNetCore.Http;

namespace Milena.WebConsole.Hosting;

/// <summary>A page for users who are not logged in. It is self-contained, because assets require a login.</summary>
internal static class PlainPage
{
    public static Task WriteAsync(
        HttpContext context, int status, string title, string text, params (string Label, string Url)[] links)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/html; charset=utf-8";
        var anchors = links.Select(
            link => $"<p><a href=\"{WebUtility.HtmlEncode(link.Url)}\">{WebUtility.HtmlEncode(link.Label)}</a></p>");
        return context.Response.WriteAsync($"""
            <!DOCTYPE html>
            <html lang="en"><meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
            <title>Milena</title><link rel="icon" href="data:,">
            <body style="font: 1rem/1.5 system-ui, sans-serif; text-align: center; margin: 20vh auto 0; padding: 0 1em; max-width: 40em">
            <h1>{WebUtility.HtmlEncode(title)}</h1><p style="overflow-wrap: anywhere">{WebUtility.HtmlEncode(text)}</p>{string.Concat(anchors)}
            """);
    }
}
