/** Tests in Chromium that the player's row of controls fits a phone. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";

import { startChromium } from "../../../tools/chromium.ts";
import { expectFitsWithWideFont } from "../../support/accessibility.ts";
import { hearsay, tempDirectory } from "../../support/hearsay.ts";

test("shows the speed menu at its full width, and the time beside or below it", async () => {
  const file = join(tempDirectory(), "report.html");
  await hearsay([..."sim --protocol swim --robots 5 --seed 1 --report".split(" "), file]);
  const browser = await startChromium();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ reducedMotion: "reduce" });
  await page.goto(pathToFileURL(file).href);
  await page.waitForSelector("#round:not(:empty)");
  const boxOf = async (selector: string) => (await page.locator(selector).boundingBox())!;
  await page.setViewportSize({ width: 480, height: 844 });
  const fullWidth = (await boxOf("#speed")).width;
  for (const width of [390, 360, 320]) {
    await page.setViewportSize({ width, height: 844 });
    const speed = await boxOf("#speed");
    const time = await boxOf("#round");
    expect(speed.width).toBe(fullWidth);
    expect(time.x >= speed.x + speed.width || time.y >= speed.y + speed.height).toBe(true);
    expect(time.x + time.width).toBeLessThanOrEqual(width);
  }
  await expectFitsWithWideFont(page);
});
